package sink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"queenmq/queen/schemaregistry"
)

// The columns that take a part of the record itself, and no field.
const (
	keyColumn       = "_key"
	valueColumn     = "_value"
	partitionColumn = "_partition"
	offsetColumn    = "_offset"
	timestampColumn = "_timestamp"
	headersColumn   = "_headers"
)

var recordColumns = []string{keyColumn, valueColumn, partitionColumn, offsetColumn, timestampColumn, headersColumn}

// description is the result of table.sql and of function.sql.
type description struct {
	Name     string // qualified and quoted; empty if it does not exist
	Kind     string // pg_class.relkind or pg_proc.prokind
	Unlogged bool
	Columns  []column
}

// table is the destination of --table. Its lists hold indexes of Columns.
type table struct {
	*description
	cfg       *Config
	fields    map[string]int // the columns that take a field, by name
	parts     []int          // the recordColumns that it has
	keys      []int          // with --upsert, the primary key
	keyFields []int          // those of keys that take a field
	// uniform lists the columns that a statement names for all its rows or for none, because no expression stands for their absence.
	uniform []int
	// keepsValue and keepsKey say that the table has valueColumn and keyColumn.
	keepsValue, keepsKey bool
	// takesAnyBytes means that valueColumn is a bytea, and that each other column has a default.
	takesAnyBytes bool
}

func newTable(cfg *Config, d *description) (destination, error) {
	switch {
	case d.Name == "":
		return nil, fmt.Errorf("the table %s does not exist in Queen's database, or not in the role's search_path", cfg.Table)
	case d.Kind == "f":
		return nil, setupError{fmt.Errorf("%s is a foreign table; %s", d.Name, sameDatabase)}
	case d.Kind != "r" && d.Kind != "p":
		return nil, setupError{fmt.Errorf("%s is not a table; to write to a view, use --function", d.Name)}
	case d.Unlogged:
		return nil, setupError{fmt.Errorf("%s is unlogged, or has an unlogged or foreign partition. A crash could lose rows while the group's offsets stay, so use ALTER TABLE … SET LOGGED", d.Name)}
	}
	t := &table{description: d, cfg: cfg, fields: map[string]int{}}
	needsField := false
	for i, c := range d.Columns {
		isPart, isKey := slices.Contains(recordColumns, c.Name), c.Key && cfg.Upsert
		switch {
		case c.Generated && isKey:
			return nil, setupError{fmt.Errorf("--upsert needs a primary key that the records give, but column %q of %s is GENERATED ALWAYS", c.Name, d.Name)}
		case c.Generated:
		case isPart:
			t.parts = append(t.parts, i)
			t.keepsValue, t.keepsKey = t.keepsValue || c.Name == valueColumn, t.keepsKey || c.Name == keyColumn
			t.takesAnyBytes = t.takesAnyBytes || c.Name == valueColumn && c.isBytea()
		default:
			t.fields[c.Name], needsField = i, needsField || c.Default == "" && !c.Identity
		}
		if !c.Generated && !isKey && (c.Identity || cfg.Upsert && c.keptOnUpdate()) {
			t.uniform = append(t.uniform, i)
		}
		if isKey {
			t.keys = append(t.keys, i)
		}
		if isKey && !isPart {
			t.keyFields = append(t.keyFields, i)
		}
	}
	t.takesAnyBytes = t.takesAnyBytes && !needsField
	if cfg.Upsert && len(t.keys) == 0 {
		return nil, setupError{fmt.Errorf("--upsert needs a primary key, and %s has none", d.Name)}
	}
	return t, nil
}

// row collects the cells of one record. After an error it goes on, so that even a bad record shows its primary key.
type row struct {
	*table
	*record
	*scratch
	bad, unknown error // the first of each kind
}

func (t *table) convert(ctx context.Context, r *record, s *scratch) error {
	if cap(s.cells)-len(s.cells) < len(t.Columns) {
		s.cells = make([]cell, 0, max(len(t.Columns), 4096))
	}
	start := len(s.cells)
	s.given = append(s.given[:0], make([]bool, len(t.Columns))...)
	w := row{table: t, record: r, scratch: s}
	err := w.fill(ctx)
	r.cells = s.cells[start:]
	return cmp.Or(err, w.bad, w.unknown)
}

// fill returns only the errors of the registry.
func (w *row) fill(ctx context.Context) error {
	value, err := w.value(ctx, w.cfg.Registry)
	switch _, waits := errors.AsType[registryError](err); {
	case w.takesAnyBytes && (!waits || errors.Is(err, schemaregistry.ErrNotInRegistry)): // they only look as if they had a schema
		err = nil
	case !waits:
		w.fail(err)
		err = nil
	}
	switch {
	case w.Tombstone && !w.cfg.Upsert && !w.keepsKey:
		w.fail(badRecord("a tombstone has no row to append; use --upsert, or add the column %s", keyColumn))
	case value != nil && value[0] == '{':
		w.fail(w.members(value, func(name, value []byte) error {
			w.setField(name, value)
			return nil
		}))
	case w.Tombstone || w.keepsValue:
	case value == nil:
		w.fail(w.notJSON())
	default:
		w.fail(badRecord("the value is not an object, so it has no fields; a column %s can take it", valueColumn))
	}
	for _, i := range w.parts {
		err = cmp.Or(err, w.setPart(ctx, i, value))
	}
	return cmp.Or(w.completeKey(ctx), err)
}

func (w *row) fail(err error) { w.bad = cmp.Or(w.bad, err) }

func (w *row) set(column int, text []byte) {
	if w.given[column] {
		w.fail(badRecord("the value has two fields for column %q", w.Columns[column].Name))
		return
	}
	w.given[column], w.scratch.cells = true, append(w.scratch.cells, cell{column, text})
}

func (w *row) setJSON(column int, value []byte) {
	text, err := w.Columns[column].text(value)
	w.fail(err)
	w.set(column, text)
}

// columnFor finds a field's column. PostgreSQL folds a name without quotes to lower case, so orderId also fits orderid.
func (t *table) columnFor(field []byte) (int, bool) {
	i, found := t.fields[string(field)]
	if !found {
		i, found = t.fields[strings.ToLower(string(field))]
	}
	return i, found
}

func (w *row) setField(name, value []byte) {
	i, found := w.columnFor(name)
	switch {
	case found:
		w.setJSON(i, value)
	case w.unknown != nil || w.keepsValue || w.cfg.IgnoreUnknownFields:
	case slices.ContainsFunc(w.Columns, func(c column) bool { return c.Name == string(name) && c.Generated }):
		w.unknown = fmt.Errorf("the field %.100q cannot be written, because its column in %s is GENERATED ALWAYS. Change the column, as to an identity BY DEFAULT, "+
			"or pass --ignore-unknown-fields", name, w.Name)
	case slices.Contains(recordColumns, string(name)):
		w.unknown = fmt.Errorf("the field %q cannot be written, because a column of that name takes a part of the record. Add the column %s, or pass --ignore-unknown-fields", name, valueColumn)
	default:
		w.unknown = fmt.Errorf("the field %.100q has no column in %s. Add the column, or pass --ignore-unknown-fields", name, w.Name)
	}
}

// setPart sets one of the recordColumns. value is the record's value as JSON, if it has one.
func (w *row) setPart(ctx context.Context, i int, value []byte) error {
	switch c := &w.Columns[i]; {
	case c.Name == keyColumn:
		return w.setKey(ctx, i)
	case c.Name == partitionColumn:
		w.setJSON(i, quote([]byte(w.Partition)))
	case c.Name == offsetColumn:
		w.set(i, strconv.AppendInt(nil, w.Offset, 10))
	case c.Name == timestampColumn && c.Category == "N":
		w.set(i, w.Timestamp)
	case c.Name == timestampColumn:
		w.setJSON(i, w.time())
	case c.Name == headersColumn:
		w.set(i, w.headers())
	case w.Tombstone: // the remaining cases are those of valueColumn
		w.set(i, nil)
	case c.isBytea():
		w.set(i, byteaText(w.rawValue()))
	case value != nil:
		w.setJSON(i, value)
	case c.isJSON():
		w.fail(w.notJSON())
	default:
		w.set(i, w.rawValue())
	}
	return nil
}

// setKey puts the whole record key in keyColumn.
func (w *row) setKey(ctx context.Context, i int) error {
	if raw := w.rawKey(); raw == nil || w.Columns[i].isBytea() {
		w.set(i, byteaText(raw))
		return nil
	}
	key, _, err := w.key(ctx, w.cfg.Registry)
	if key == nil {
		w.fail(errBinaryKey)
	} else {
		w.setJSON(i, key)
	}
	return err
}

// completeKey takes the columns of the primary key that the value lacks from the record key.
func (w *row) completeKey(ctx context.Context) error {
	missing := func(i int) bool { return !w.given[i] }
	if slices.ContainsFunc(w.keyFields, missing) && w.rawKey() != nil {
		switch key, decoded, err := w.key(ctx, w.cfg.Registry); {
		case err != nil:
			return err
		case len(w.keyFields) == 1 && !decoded && w.Columns[w.keyFields[0]].isBytea():
			w.set(w.keyFields[0], byteaText(w.rawKey()))
		case key == nil:
			w.fail(errBinaryKey)
		case key[0] == '{':
			w.fail(w.members(key, func(name, value []byte) error {
				if i, found := w.columnFor(name); found && w.Columns[i].Key && missing(i) {
					w.setJSON(i, value)
				}
				return nil
			}))
		case len(w.keyFields) == 1:
			w.setJSON(w.keyFields[0], key)
		}
	}
	if at := slices.IndexFunc(w.keyFields, missing); at >= 0 {
		w.fail(badRecord("neither the value nor the key has the field %q of the primary key", w.Columns[w.keyFields[at]].Name))
	}
	if w.Tombstone && w.cfg.Upsert && w.rawKey() == nil {
		w.fail(badRecord("a tombstone without a key names no row"))
	}
	return nil
}

// hasKey reports whether a converted record has all columns of the primary key.
func (t *table) hasKey(r *record) bool {
	return !slices.ContainsFunc(t.keys, func(i int) bool { return !r.has(i) })
}
