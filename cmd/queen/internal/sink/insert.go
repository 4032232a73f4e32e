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

// upsertsAtOnce reports whether upsertAll has the same result as each record alone, if it succeeds. That needs rows that cannot
// affect each other, and records that all write the same columns. A record that a later one overwrites is only converted, so
// nothing else may be able to refuse it.
func (g *group) upsertsAtOnce() bool {
	if !g.insertsAreIndependent() || g.ChangeTriggers || g.Constrained || !g.ExactKeys || g.PrimaryKey == "" || g.Referenced && g.rows < len(g.records) {
		return false
	}
	for i := range g.Columns {
		switch c, written := &g.Columns[i], g.given[i]+g.resets[i]; {
		case c.Generated, written > 0 && written < g.rows, c.Identity == "a" && !c.Key:
			return false
		case g.given[i] < g.rows && (c.isNumbered() || c.Domain || c.NotNull && c.Default == ""):
			return false
		}
	}
	return !slices.ContainsFunc(g.records, func(r *record) bool {
		return r.action != upsertRow && r.action != deleteRow || slices.ContainsFunc(r.cells, func(c cell) bool { return !g.Columns[c.column].accepts(c.text) })
	})
}

// upsertAll deletes the row of each deletion, and then writes the last record of each key, because one statement cannot change a row twice.
func (g *group) upsertAll() statement {
	var keys, assignments []string
	for i := range g.Columns {
		switch c := &g.Columns[i]; {
		case c.Key:
			keys = append(keys, valueOf(i))
		case g.given[i]+g.resets[i] > 0:
			assignments = append(assignments, fmt.Sprintf("%s = EXCLUDED.%[1]s", identifier(c.Name)))
		}
	}
	insert := g.insert()
	s := g.source()
	s.addNumbers()
	remove := fmt.Sprintf("DELETE FROM %s t USING records r WHERE r.deleted IS NOT NULL AND %s", g.Name, g.matchesKey())
	sql := fmt.Sprintf("%s FROM (SELECT DISTINCT ON (%s) * FROM records r ORDER BY %[2]s, r.n DESC) r", insert, strings.Join(keys, ", "))
	switch {
	case g.rows == len(g.records):
		sql = " " + sql + g.onConflict(assignments)
	case g.rows == 0:
		sql = " " + remove
	default: // the count makes the deletion run first
		sql = fmt.Sprintf(", deleted AS (%s RETURNING 1) %s WHERE r.deleted IS NULL AND (SELECT count(*) FROM deleted) >= 0%s", remove, sql, g.onConflict(assignments))
	}
	if g.rows < len(g.records) {
		s.addEach("deleted", "text", func(n int) []byte {
			if g.records[n].action == deleteRow {
				return []byte{}
			}
			return nil
		})
	}
	return statement{"WITH records AS MATERIALIZED (" + s.query() + ")" + sql, s.params}
}
