package sink

import (
	"fmt"
	"strconv"
	"strings"
)

// The SQLSTATEs that the loop raises.
const (
	statePolicy    = "QS001" // row-level security keeps the role from changing a row that it can see
	stateNoRow     = "QS002" // of updateRow and amendRow
	stateRowExists = "QS003" // of expectNoRow
)

// shapeColumnsMax limits the size of a loop, as the number of its shapes times the table's columns.
const shapeColumnsMax = 5000

// shapes sorts records by the statements that they need. Records can share a statement though they give different columns,
// except for identity columns, or if a trigger depends on the columns that an update names.
type shapes struct {
	*table
	numbers     map[string]int
	states, key []byte
}

// of returns the number of a record's shape. They count from 0.
func (s *shapes) of(r *record) int {
	s.states = s.table.states(s.states, r)
	updates := byte(0)
	s.key = s.key[:0]
	for i := range s.Columns {
		c := &s.Columns[i]
		if s.ColumnTriggers || c.Identity != "" {
			s.key = append(s.key, s.states[i])
		}
		if s.states[i] != omitted && c.isUpdated() {
			updates = 1
		}
	}
	s.key = append(s.key, byte(r.action), updates)
	n, known := s.numbers[string(s.key)]
	if !known {
		n = len(s.numbers)
		s.numbers[string(s.key)] = n
	}
	return n
}

// fit ends before the record whose shape would make a loop too large.
func (t *table) fit(records []*record) int {
	s := shapes{table: t, numbers: map[string]int{}}
	for n := 0; n < len(records) && t.ColumnTriggers; n++ {
		if records[n].isWritten() && s.of(records[n])*len(t.Columns) > shapeColumnsMax {
			return n
		}
	}
	return len(records)
}

// loop returns statements that apply one record after another. PL/pgSQL does that several times faster than a statement from the
// client for each. Its block cannot have parameters, so it reads the records from a cursor.
func (t *table) loop(records []*record) []statement {
	s, numbers := shapes{table: t, numbers: map[string]int{}}, make([]int, len(records))
	var byShape [][]*record
	for n, r := range records {
		numbers[n] = s.of(r)
		if numbers[n] == len(byShape) {
			byShape = append(byShape, nil)
		}
		byShape[numbers[n]] = append(byShape[numbers[n]], r)
	}
	all, branches := t.groupOf(records), ""
	for n, alike := range byShape {
		g := t.groupOf(alike)
		branches += fmt.Sprintf("WHEN %d THEN %s\n", n, g.applyOne())
		all.usesStates = all.usesStates || g.usesStates
	}
	source := all.source()
	source.addNumbers()
	var digits []byte
	source.addEach("shape", "integer", func(n int) []byte {
		digits = strconv.AppendInt(digits[:0], int64(numbers[n]), 10)
		return digits
	})

	body := "DECLARE records refcursor := 'queen_sink_records'; r record; BEGIN LOOP\nFETCH records INTO r; EXIT WHEN NOT FOUND;\nCASE r.shape\n" + branches + "END CASE; END LOOP; END"
	statements := []statement{{"DECLARE queen_sink_records NO SCROLL CURSOR FOR " + source.query(), source.params}}
	if len(records) > 1 {
		statements = append(statements, checkAtOnce)
	}
	return append(statements, statement{sql: "DO " + literal(body)})
}

// checkAtOnce runs deferred checks. Before several records, it keeps a later one from making up for what an earlier one would fail for.
var checkAtOnce = statement{sql: "SET CONSTRAINTS ALL IMMEDIATE"}

// applyOne returns the statements for the record r, which is any of the group.
func (g *group) applyOne() string {
	exists := fmt.Sprintf("EXISTS (SELECT FROM %s t WHERE %s)", g.Name, g.matchesKey())
	ifMissing := "NULL;"
	assignments := g.assignments()
	switch g.records[0].action {
	case insertRow:
		return g.insert() + ";"
	case expectNoRow:
		return fmt.Sprintf("IF %s THEN RAISE SQLSTATE '%s'; END IF;", exists, stateRowExists)
	case deleteRow:
		return g.change("DELETE FROM "+g.Name+" t", exists, ifMissing)
	case upsertRow: // the clause is for a row that another transaction inserts meanwhile, or whose key a trigger changes
		ifMissing = g.insert() + g.onConflict(assignments) + ";"
	default:
		ifMissing = fmt.Sprintf("RAISE SQLSTATE '%s';", stateNoRow)
	}
	if len(assignments) == 0 {
		return fmt.Sprintf("IF NOT %s THEN %s END IF;", exists, ifMissing)
	}
	return g.change("UPDATE "+g.Name+" t SET "+strings.Join(assignments, ", "), exists, ifMissing)
}

// change completes an UPDATE or a DELETE of the record's row, and runs ifMissing if there is none.
//
// A statement also changes no row if a trigger cancels the change, which is the table's own choice, or if a policy forbids it,
// which would leave a wrong row. A setting shows that the statement has reached the row, because PostgreSQL applies policies first.
func (g *group) change(statement, exists, ifMissing string) string {
	if !g.ChangeTriggers && !g.RowSecurity {
		return fmt.Sprintf("%s WHERE %s; IF NOT FOUND THEN %s END IF;", statement, g.matchesKey(), ifMissing)
	}
	if g.RowSecurity {
		ifMissing = fmt.Sprintf("IF %s THEN RAISE SQLSTATE '%s'; END IF; %s", exists, statePolicy, ifMissing)
	}
	return fmt.Sprintf("%s WHERE %s AND CASE WHEN %[2]s THEN set_config('queen_sink.reached', r.n::text, true) IS NOT NULL END; "+
		"IF NOT FOUND AND current_setting('queen_sink.reached', true) IS DISTINCT FROM r.n::text THEN %s END IF;", statement, g.matchesKey(), ifMissing)
}

// assignments returns the SET list that updates the row t.
func (g *group) assignments() (list []string) {
	for i := range g.Columns {
		switch c, name := &g.Columns[i], identifier(g.Columns[i].Name); {
		case !c.isUpdated() || g.given[i]+g.resets[i] == 0:
		case g.given[i] == g.rows:
			list = append(list, name+" = "+valueOf(i))
		case g.resets[i] == g.rows:
			list = append(list, name+" = DEFAULT")
		default:
			list = append(list, name+" = "+g.choice(i, "t."+name))
		}
	}
	return list
}

// literal quotes text for SQL, whatever standard_conforming_strings is.
func literal(text string) string {
	return "E'" + strings.NewReplacer(`\`, `\\`, `'`, `''`).Replace(text) + "'"
}
