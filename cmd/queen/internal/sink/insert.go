package sink

import (
	"fmt"
	"slices"
	"strings"
)

// insertsAreIndependent reports whether the result of an insert cannot depend on the statement's other rows, unless it fails.
func (t *table) insertsAreIndependent() bool {
	return !t.InsertTriggers && !t.ReadsRows && !t.RowSecurity
}

// insertsAtOnce reports whether insertAll has the same result as each record alone, if it succeeds.
func (g *group) insertsAtOnce() bool {
	for i, c := range g.Columns {
		if c.Identity != "" && g.given[i] > 0 && g.given[i] < g.rows { // no expression stands for its default
			return false
		}
	}
	onlyInserts := !slices.ContainsFunc(g.records, func(r *record) bool { return r.action != insertRow })
	return onlyInserts && (g.insertsAreIndependent() || len(g.records) == 1)
}

// insertAll inserts the records in their order.
//
// COPY would be faster, but a sink that froze within it would keep its locks, because no timeout ends that wait.
func (g *group) insertAll() statement {
	insert := g.insert()
	s := g.source()
	if len(s.columns) == 0 {
		s.addNumbers()
	}
	return statement{insert + " FROM (" + s.query() + ") r", s.params}
}

// runRecordsMin is the average length from which a statement for each run of records is faster than the loop.
const runRecordsMin = 8

// upsertAtOnce returns statements that have the same result as each record alone, if they succeed. It returns nil if there are none.
//
// INSERT ON CONFLICT handles its rows in order, with their checks and their BEFORE triggers, but cannot change a row twice. So a
// statement ends before a key's second record, unless that can replace the first. PostgreSQL refuses a key that is repeated in
// another spelling.
func (g *group) upsertAtOnce() (statements []statement) {
	switch {
	case !g.insertsAreIndependent() || g.LateEffects || g.PrimaryKey == "" || !g.writeTheSameColumns():
		return nil
	case g.lastRecordsSuffice():
		return []statement{g.upsertLast()}
	}
	runs := g.runs()
	if len(runs) > 1+len(g.records)/runRecordsMin {
		return nil
	}
	statements = append(statements, checkAtOnce)
	for _, records := range runs {
		run := g.groupOf(records)
		insert := run.insert()
		s := run.source()
		sql := run.remove("(" + s.query() + ")")
		if run.rows > 0 {
			sql = insert + " FROM (" + s.query() + ") r" + run.onConflict(run.excluded())
		}
		statements = append(statements, statement{sql, s.params})
	}
	return statements
}

// writeTheSameColumns reports whether one INSERT ON CONFLICT fits all records but the deletions. It builds a whole row even for
// an update, so the omitted columns must be valid, and must not use up a sequence.
func (g *group) writeTheSameColumns() bool {
	for i := range g.Columns {
		switch c, written := &g.Columns[i], g.given[i]+g.resets[i]; {
		case written > 0 && written < g.rows, g.given[i] < g.rows && (c.isNumbered() || c.NotNull && !c.hasDefault()):
			return false
		}
	}
	return !slices.ContainsFunc(g.records, func(r *record) bool { return r.action != upsertRow && r.action != deleteRow })
}

// lastRecordsSuffice reports whether only the last record of each key needs to be written. The others are then only converted,
// so nothing else may notice them, or be able to refuse them.
func (g *group) lastRecordsSuffice() bool {
	if g.ChangeTriggers || g.Constrained || !g.ExactKeys || g.Referenced && g.rows < len(g.records) ||
		slices.ContainsFunc(g.Columns, func(c column) bool { return c.Generated || c.Domain || c.Identity != "" && !c.Key }) {
		return false
	}
	return !slices.ContainsFunc(g.records, func(r *record) bool {
		return slices.ContainsFunc(r.cells, func(c cell) bool { return !g.Columns[c.column].accepts(c.text) })
	})
}

// runs splits the records into runs of deletions, and runs of upserts with different keys.
func (g *group) runs() (runs [][]*record) {
	start, startOf := 0, make(map[uint64]int, len(g.records)) // by key, of the run that has it, plus 1
	for n, r := range g.records {
		hash := g.hashKey(r)
		if n > start && (r.action != g.records[start].action || startOf[hash] == start+1 || r.action == deleteRow && (g.Referenced || g.ChangeTriggers)) {
			runs, start = append(runs, g.records[start:n]), n
		}
		startOf[hash] = start + 1
	}
	return append(runs, g.records[start:])
}

// excluded returns the SET list that gives a row the values that its insert has proposed.
func (g *group) excluded() (assignments []string) {
	for i := range g.Columns {
		if c := &g.Columns[i]; c.isUpdated() && g.given[i]+g.resets[i] > 0 {
			assignments = append(assignments, fmt.Sprintf("%s = EXCLUDED.%[1]s", identifier(c.Name)))
		}
	}
	return assignments
}

// remove returns the deletion of the rows whose keys are in a source.
func (t *table) remove(source string) string {
	return "DELETE FROM " + t.Name + " t USING " + source + " r WHERE " + t.matchesKey()
}

// upsertLast deletes the row of each deletion, and then writes the last record of each key.
func (g *group) upsertLast() statement {
	var keys []string
	for _, i := range g.keys {
		keys = append(keys, valueOf(i))
	}
	insert := g.insert()
	s := g.source()
	s.addNumbers()
	sql := fmt.Sprintf("%s FROM (SELECT DISTINCT ON (%s) * FROM records r ORDER BY %[2]s, r.n DESC) r", insert, strings.Join(keys, ", "))
	switch {
	case g.rows == 0:
		sql = " " + g.remove("records")
	case g.rows == len(g.records):
		sql = " " + sql + g.onConflict(g.excluded())
	default: // the count makes the deletion run first
		s.addEach("deleted", "text", func(n int) []byte {
			if g.records[n].action == deleteRow {
				return []byte{}
			}
			return nil
		})
		sql = fmt.Sprintf(", deleted AS (%s AND r.deleted IS NOT NULL RETURNING 1) %s WHERE r.deleted IS NULL AND (SELECT count(*) FROM deleted) >= 0%s",
			g.remove("records"), sql, g.onConflict(g.excluded()))
	}
	return statement{"WITH records AS MATERIALIZED (" + s.query() + ")" + sql, s.params}
}
