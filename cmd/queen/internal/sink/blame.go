package sink

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

var (
	//go:embed exhausted.sql
	exhaustedSQL string
	//go:embed constraint.sql
	constraintSQL string
)

// refusedError is an error of a statement that may be due to one record. An error of the connection, the server, or another
// transaction is none.
type refusedError struct{ *pgconn.PgError }

// asRefusal returns a refusedError if err is one, and otherwise err with its details.
func asRefusal(err error) error {
	refusal, ok := errors.AsType[*pgconn.PgError](err)
	if !ok || hasState(err, "08", "25", "40", "53", "55", "57", "58") {
		return explain(err)
	}
	return refusedError{refusal}
}

func (e refusedError) Error() string { return explain(e.PgError).Error() }
func (e refusedError) Unwrap() error { return e.PgError }

// inquiry finds out why PostgreSQL has refused a record that was written alone. Its methods return a cause: a badRecordError if
// it is the record's fault, and otherwise the reason for its partition to wait. They return no cause if they cannot tell.
//
// A SQLSTATE does not say whose fault it is. A bad tsvector is a syntax error, and an exhausted sequence is a bad number.
type inquiry struct {
	db      *database
	record  *record
	refusal refusedError
	err     error // has ended the inquiry
}

// check runs statements in a transaction that it rolls back. It returns the results of those that succeed. If one is refused,
// it also returns that one's index and its error.
func (q *inquiry) check(ctx context.Context, statements ...statement) (results []*pgconn.Result, at int, refusal error) {
	if q.err == nil && len(statements) > 0 {
		results, q.err = q.db.read(ctx, statements...)
	}
	if errors.As(q.err, new(refusedError)) {
		refusal, q.err = q.err, nil
	}
	return results, len(results), refusal
}

// rows returns the rows of a query, or none if it fails.
func (q *inquiry) rows(ctx context.Context, sql string, params ...string) [][][]byte {
	s := statement{sql: sql}
	for _, p := range params {
		s.params = append(s.params, []byte(p))
	}
	if results, _, _ := q.check(ctx, s); len(results) == 1 {
		return results[0].Rows
	}
	return nil
}

// surroundings returns a cause if the refusal is not about the record's data, as far as that is known without a table.
// table is the OID of the only table that the statement can have written, or 0.
func (q *inquiry) surroundings(ctx context.Context, table uint32) error {
	switch e := q.refusal; {
	case e.Code == "42501" && strings.HasPrefix(e.Routine, "aclcheck_error"): // row-level security has the same SQLSTATE
		return fmt.Errorf("%w Grant role %q the privilege on that object. %s", e, q.db.cfg.role(), privilegesFor(q.record.action))
	case e.Code == "23514" && e.Routine == "ExecFindPartition":
		return fmt.Errorf("%w Create that partition", e)
	case !hasState(e, "21", "22", "23", "44", "54000", "54001", "P0"), e.Code == "2200H":
		return e
	case e.Code == "22003" && (e.Routine == "int84" || e.Routine == "int82"): // a bigint, as from nextval, for a smaller column
		for _, row := range q.rows(ctx, exhaustedSQL, fmt.Sprint(table)) {
			return fmt.Errorf("%w The sequence %s has run out of numbers that fit column %s. Make that column a bigint", e, row[0], row[1])
		}
	}
	return nil
}

// privilegesFor names the privileges that an action needs, because PostgreSQL does not say which one is missing.
func privilegesFor(a action) string {
	switch a {
	case insertRow:
		return "A sink needs INSERT on its table and USAGE on its sequences, or EXECUTE on its function"
	case deleteRow:
		return "A deletion needs SELECT and DELETE"
	default:
		return "An upsert needs SELECT, INSERT and UPDATE"
	}
}

func (*function) blame(ctx context.Context, q *inquiry) error {
	if cause := q.surroundings(ctx, 0); cause != nil {
		return cause
	}
	return badRecordError{q.refusal}
}

func (t *table) blame(ctx context.Context, q *inquiry) error {
	switch q.refusal.Code {
	case statePolicy:
		return fmt.Errorf("row-level security lets role %q see the record's row in %s, but not update or delete it. Give the role a policy for that", t.cfg.role(), t.Name)
	case stateRowExists:
		return errTombstone
	case stateNoRow:
		if q.record.action == amendRow {
			return badRecord("the replay was not written: its row has later records, but does not exist. If those are dead letters, replay this one again after them. " +
				"If they were skipped or purged, produce it again")
		}
		return badRecord("Debezium has left out a large value as unchanged, and %s has no row with this key that could keep it. "+
			"That happens if the source changes a primary key. Set REPLICA IDENTITY FULL on the source table, and update its row again", t.Name)
	}
	if cause := t.blameValues(ctx, q); cause != nil && q.record.action == expectNoRow {
		return errTombstone
	} else if cause != nil {
		return cause
	}
	written := t.OID
	if t.InsertTriggers || t.ChangeTriggers {
		written = 0
	}
	if cause := q.surroundings(ctx, written); cause != nil {
		return cause
	}
	if cause := t.blameDefaults(ctx, q); cause != nil {
		return cause
	}
	if q.refusal.Code == "23505" && q.record.action == insertRow && identifierIs(q.refusal.ConstraintName, t.PrimaryKey) {
		return badRecord("%w To update that row instead, use --upsert", q.refusal)
	}
	return badRecordError{q.refusal}
}

// identifierIs reports whether quoted is the result of quote_ident for a name. That function adds quotes only where they are needed.
func identifierIs(name, quoted string) bool { return name == quoted || identifier(name) == quoted }

// assigned returns a query that converts a text as the assignment to the column does, with its length and its domain.
// Its result says whether the value is NULL.
func (c *column) assigned(text string) string {
	if c.isJSON() && !c.Array {
		return fmt.Sprintf("SELECT %s::%s IS NULL", text, c.Declared)
	}
	return fmt.Sprintf("SELECT x.c IS NULL FROM json_to_record(json_build_object('c', %s)) AS x(c %s)", text, c.Declared)
}

// blameValues converts each of the record's values, without the table. A failure of that is the record's.
func (t *table) blameValues(ctx context.Context, q *inquiry) error {
	if q.refusal.TableName != "" { // a constraint has seen the converted row
		return nil
	}
	var statements []statement
	for _, c := range q.record.cells {
		statements = append(statements, statement{t.Columns[c.column].assigned("$1::text"), [][]byte{c.text}})
	}
	_, at, refusal := q.check(ctx, statements...)
	if refusal == nil || hasState(refusal, "42501", "42704") { // the role cannot use the type, or it is gone
		return refusal
	}
	c, text := &t.Columns[q.record.cells[at].column], q.record.cells[at].text
	if _, err := fromBase64(quote(text)); err == nil && c.Output == "numeric_out" && (q.record.isEvent || bytes.HasSuffix(text, []byte("="))) {
		return badRecord("column %q: %w If that is a decimal from Debezium, its scale is only in the schema. Set schemas.enable=true or decimal.handling.mode=string", c.Name, refusal)
	}
	return badRecord("column %q: %w", c.Name, refusal)
}

// blameDefaults looks at the columns that the record leaves to the table. A default that fails, or that violates a constraint
// without any value of the record, would fail for the next record too.
func (t *table) blameDefaults(ctx context.Context, q *inquiry) error {
	if !q.record.action.mayInsert() || !hasState(q.refusal, "22", "23") {
		return nil
	}
	var defaults []*column
	var statements []statement
	for i := range t.Columns {
		if c := &t.Columns[i]; !q.record.has(i) && c.hasDefault() && !c.Generated {
			defaults = append(defaults, c)
			statements = append(statements, statement{sql: c.assigned(c.defaultValue() + "::text")})
			if c.Default == "" { // an identity, which has a SQLSTATE of its own
				statements[len(statements)-1].sql = "SELECT false"
			}
		}
	}
	isDefault := func(name string) bool {
		return slices.ContainsFunc(defaults, func(c *column) bool { return c.Name == name })
	}
	e := q.refusal
	if e.ConstraintName != "" && e.TableName != "" && len(defaults) > 0 {
		columns := q.rows(ctx, constraintSQL, e.SchemaName, e.TableName, e.ConstraintName, t.Name)
		if len(columns) > 0 && !slices.ContainsFunc(columns, func(row [][]byte) bool { return !isDefault(string(row[0])) }) {
			return fmt.Errorf("%w That value is the default of column %q, and not from the record. If it is from a sequence, move that past the table's rows with setval", e, columns[0][0])
		}
		return nil
	}
	results, at, refusal := q.check(ctx, statements...)
	if refusal != nil && !hasState(refusal, "42501") {
		return fmt.Errorf("the default of column %q fails: %w", defaults[at].Name, refusal)
	}
	for i, result := range results {
		if defaults[i].Name == e.ColumnName && string(result.Rows[0][0]) == "t" {
			return fmt.Errorf("%w The record has no value for it, and its default is NULL", e)
		}
	}
	return nil
}
