package sink

import (
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgtype"
)

// statement is a SQL statement with binary parameters.
type statement struct {
	sql    string
	params [][]byte
}

// textArray builds a parameter of type text[] in PostgreSQL's binary form.
type textArray struct {
	b []byte
	n int
}

// newTextArray takes the number of elements, and an estimate of their bytes.
func newTextArray(length, bytes int) *textArray {
	a := &textArray{b: make([]byte, 0, 20+4*length+bytes)}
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

// rowSource builds a query with one row for each of some records, and one array as the parameter of each column.
// Statements call its rows r.
type rowSource struct {
	rows    int
	params  [][]byte
	columns []string
}

// add adds a column.
func (s *rowSource) add(name string, a *textArray, cast string) {
	a.pad(s.rows)
	s.params = append(s.params, a.b)
	s.columns = append(s.columns, fmt.Sprintf("unnest($%d::text[])::%s AS %s", len(s.params), cast, name))
}

// addEach adds a column with a text for each row. It copies the result of text before the next call.
func (s *rowSource) addEach(name, cast string, text func(row int) []byte) {
	a := newTextArray(s.rows, 0)
	for i := range s.rows {
		a.set(i, text(i))
	}
	s.add(name, a, cast)
}

// addNumbers adds the column n, which counts the rows from 1.
func (s *rowSource) addNumbers() {
	s.columns = append(s.columns, fmt.Sprintf("generate_series(1, %d) AS n", s.rows))
}

func (s *rowSource) query() string { return "SELECT " + strings.Join(s.columns, ", ") }

// What a record does to a column.
const (
	omitted = '0'
	given   = '1'
	reset   = '2' // an update returns it to its default
)

// states returns what a record does to each column, in the memory of buffer.
func (t *table) states(buffer []byte, r *record) []byte {
	buffer = buffer[:0]
	for range t.Columns {
		buffer = append(buffer, omitted)
	}
	for _, c := range r.cells {
		buffer[c.column] = given
	}
	for _, i := range r.resets {
		buffer[i] = reset
	}
	return buffer
}

// group is a set of records that share the text of a statement.
type group struct {
	*table
	records []*record

	rows          int   // the records that are no deletions
	given, resets []int // by column, how many of those give it a value or reset it
	bytes         []int // by column, of all values
	usesStates    bool  // a statement reads the column states of the source
}

func (t *table) groupOf(records []*record) *group {
	g := &group{table: t, records: records, given: make([]int, len(t.Columns)), resets: make([]int, len(t.Columns)), bytes: make([]int, len(t.Columns))}
	for _, r := range records {
		if r.action == deleteRow || r.action == expectNoRow {
			continue
		}
		g.rows++
		for _, c := range r.cells {
			g.given[c.column]++
			g.bytes[c.column] += len(c.text)
		}
		for _, i := range r.resets {
			g.resets[i]++
		}
	}
	return g
}

// source returns the converted values of the records. The value of the column with the index i is r.ci.
func (g *group) source() *rowSource {
	s, arrays := &rowSource{rows: len(g.records)}, make([]*textArray, len(g.Columns))
	for n, r := range g.records {
		for _, c := range r.cells {
			if arrays[c.column] == nil {
				arrays[c.column] = newTextArray(s.rows, g.bytes[c.column])
			}
			arrays[c.column].set(n, c.text)
		}
	}
	for i, a := range arrays {
		if a != nil {
			s.add(fmt.Sprint("c", i), a, g.Columns[i].cast())
		}
	}
	if g.usesStates {
		var states []byte
		s.addEach("states", "bytea", func(n int) []byte {
			states = g.states(states, g.records[n])
			return states
		})
	}
	return s
}

func valueOf(column int) string { return fmt.Sprint("r.c", column) }

// choice returns an expression that takes the record's value for a column if it has one. Otherwise it takes the column's
// default if the record resets the column, and else the expression kept.
func (g *group) choice(i int, kept string) string {
	g.usesStates = true
	sql := fmt.Sprintf("CASE get_byte(r.states, %d)", i)
	if g.given[i] > 0 {
		sql += fmt.Sprintf(" WHEN %d THEN %s", given, valueOf(i))
	}
	if g.resets[i] > 0 {
		sql += fmt.Sprintf(" WHEN %d THEN %s", reset, g.Columns[i].defaultValue())
	}
	return sql + " ELSE " + kept + " END"
}

// defaultValue returns the column's default as an expression of its Type.
func (c *column) defaultValue() string {
	if c.Default == "" {
		return "NULL::" + c.Type
	}
	return "(" + c.Default + ")::" + c.Type
}

// insert returns an INSERT up to the end of its SELECT list. All records must agree on whether they give an identity column.
func (g *group) insert() string {
	var names, values []string
	overriding := ""
	for i := range g.Columns {
		c, value := &g.Columns[i], valueOf(i)
		switch {
		case g.given[i] == 0:
			continue
		case g.given[i] < g.rows && c.Default != "":
			value = g.choice(i, c.defaultValue())
		case c.Identity == "a":
			overriding = " OVERRIDING SYSTEM VALUE"
		}
		names, values = append(names, identifier(c.Name)), append(values, value)
	}
	if len(names) == 0 {
		return "INSERT INTO " + g.Name + " AS t SELECT"
	}
	return fmt.Sprintf("INSERT INTO %s AS t (%s)%s SELECT %s", g.Name, strings.Join(names, ", "), overriding, strings.Join(values, ", "))
}

// onConflict returns the clause that makes an insert run the assignments if its row exists.
func (g *group) onConflict(assignments []string) string {
	switch {
	case g.PrimaryKey == "":
		return ""
	case len(assignments) == 0:
		return " ON CONFLICT ON CONSTRAINT " + g.PrimaryKey + " DO NOTHING"
	}
	return " ON CONFLICT ON CONSTRAINT " + g.PrimaryKey + " DO UPDATE SET " + strings.Join(assignments, ", ")
}

// matchesKey returns the condition that the row t has the primary key of r.
func (t *table) matchesKey() string {
	var terms []string
	for _, i := range t.keys {
		c, name := &t.Columns[i], "t."+identifier(t.Columns[i].Name)
		if c.Domain {
			name += "::" + c.Type
		}
		terms = append(terms, name+" "+c.Equals+" "+valueOf(i))
	}
	return strings.Join(terms, " AND ")
}
