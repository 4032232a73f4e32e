package sink

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgtype"
)

// textArray builds a parameter of type text[] in PostgreSQL's binary form.
type textArray struct {
	b []byte
	n int
}

func newTextArray(length int) *textArray {
	a := &textArray{}
	for _, n := range []int{1, 1, pgtype.TextOID, length, 1} { // dimensions, may have NULLs, element type, length, first index
		a.b = binary.BigEndian.AppendUint32(a.b, uint32(n))
	}
	return a
}

// set sets an element after those that are set. The elements between them are NULL.
func (a *textArray) set(i int, text []byte) {
	if text == nil {
		return
	}
	a.pad(i)
	a.b, a.n = append(binary.BigEndian.AppendUint32(a.b, uint32(len(text))), text...), i+1
}

func (a *textArray) pad(length int) {
	for ; a.n < length; a.n++ {
		a.b = append(a.b, 0xff, 0xff, 0xff, 0xff)
	}
}

// insert builds the statement for some rows. Its subquery has one array for each column that any row has a value for.
//
// COPY would be faster for appends, but a sink that froze within it would keep its locks, because no timeout ends that wait.
type insert struct {
	*table
	statement
	rows    int
	sources []string // the columns of the subquery
}

// source adds a column to the subquery, and returns a reference to it.
func (s *insert) source(a *textArray, cast string) string {
	a.pad(s.rows)
	s.params = append(s.params, a.b)
	s.sources = append(s.sources, fmt.Sprintf("unnest($%d::text[])::%s AS c%[1]d", len(s.params), cast))
	return fmt.Sprintf("r.c%d", len(s.params))
}

// flags adds a column that says for which records a test is true, and returns it as a condition. It returns "" if there are none.
func (s *insert) flags(records []*record, test func(*record) bool) string {
	a := newTextArray(s.rows)
	for i, r := range records {
		if test(r) {
			a.set(i, []byte{})
		}
	}
	if a.n == 0 {
		return ""
	}
	return s.source(a, "text") + " IS NOT NULL"
}

func (t *table) newInsert(rows int) *insert {
	return &insert{table: t, rows: rows, sources: []string{fmt.Sprintf("generate_series(1, %d) AS n", rows)}}
}

// fit ends before the first row that differs from the earlier ones in having a value for a uniform column.
func (t *table) fit(records []*record) int {
	var first *record
	for n := 0; n < len(records) && len(t.uniform) > 0; n++ {
		switch r := records[n]; {
		case r.failure != nil || r.Tombstone && t.cfg.Upsert:
		case first == nil:
			first = r
		case slices.ContainsFunc(t.uniform, func(i int) bool { return r.has(i) != first.has(i) }):
			return n
		}
	}
	return len(records)
}

// rankKeys returns a query with one row for each record, in their order. Rows are equal if the records' primary keys are.
func (t *table) rankKeys(records []*record) statement {
	s := t.newInsert(len(records))
	var keys []string
	for _, column := range t.keys {
		a := newTextArray(s.rows)
		for i, r := range records {
			a.set(i, r.cells[r.find(column)].text)
		}
		keys = append(keys, s.source(a, t.Columns[column].cast()))
	}
	s.sql = fmt.Sprintf("SELECT dense_rank() OVER (ORDER BY %s) FROM (SELECT %s) r ORDER BY r.n", strings.Join(keys, ", "), strings.Join(s.sources, ", "))
	return s.statement
}

func (t *table) statement(records []*record) statement {
	s := t.newInsert(len(records))
	arrays, given := make([]*textArray, len(t.Columns)), make([]int, len(t.Columns))
	for i, r := range records {
		for _, c := range r.cells {
			if arrays[c.column] == nil {
				arrays[c.column] = newTextArray(s.rows)
			}
			arrays[c.column].set(i, c.text)
			given[c.column]++
		}
	}

	var names, values []string
	references := make([]string, len(t.Columns))
	for i, c := range t.Columns {
		if arrays[i] == nil {
			continue
		}
		references[i] = s.source(arrays[i], c.cast())
		value := references[i]
		if c.Default != "" && given[i] < s.rows {
			value = fmt.Sprintf("CASE WHEN %s THEN %s ELSE (%s)::%s END", s.flags(records, func(r *record) bool { return r.has(i) }), value, c.Default, c.Type)
		}
		names, values = append(names, identifier(c.Name)), append(values, value)
	}
	s.sql = "INSERT INTO " + t.Name
	if len(names) > 0 {
		s.sql += " (" + strings.Join(names, ", ") + ")"
	}
	s.sql += " SELECT " + strings.Join(values, ", ")
	if t.cfg.Upsert {
		s.upsert(s.flags(records, func(r *record) bool { return r.Tombstone }), references)
	} else {
		s.sql += " FROM (SELECT " + strings.Join(s.sources, ", ") + ") r"
	}
	return s.statement
}

// upsert completes the statement for --upsert. It deletes the row of each tombstone, and then writes only the last record
// of each key, because one statement cannot change a row twice. deleted is the condition for a tombstone, and references has each column's source.
func (s *insert) upsert(deleted string, references []string) {
	var names, keys, matches, updates []string
	for i, c := range s.Columns {
		switch name := identifier(c.Name); {
		case c.Key:
			names, keys, matches = append(names, name), append(keys, references[i]), append(matches, "t."+name+" = "+references[i])
		case !c.Generated && (references[i] != "" || !c.keptOnUpdate()):
			updates = append(updates, name+" = EXCLUDED."+name)
		}
	}
	with := "WITH records AS (SELECT " + strings.Join(s.sources, ", ") + ")"
	s.sql += fmt.Sprintf(" FROM (SELECT DISTINCT ON (%s) * FROM records r ORDER BY %[1]s, r.n DESC) r", strings.Join(keys, ", "))
	if deleted != "" {
		with += fmt.Sprintf(", deleted AS (DELETE FROM %s t USING records r WHERE %s AND %s RETURNING 1)", s.Name, deleted, strings.Join(matches, " AND "))
		s.sql += " WHERE NOT " + deleted + " AND (SELECT count(*) FROM deleted) >= 0" // the count makes the deletion run first
	}
	action := "NOTHING"
	if len(updates) > 0 {
		action = "UPDATE SET " + strings.Join(updates, ", ")
	}
	s.sql = fmt.Sprintf("%s %s ON CONFLICT (%s) DO %s", with, s.sql, strings.Join(names, ", "), action)
}
