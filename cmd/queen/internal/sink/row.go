package sink

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"queenmq/queen/schemaregistry"
)

// converter holds what a goroutine reuses from the conversion of one record to the next.
type converter struct {
	row         row
	valueOpener opener
	keyOpener   opener
	cells       []cell
	given       []bool  // by column
	loose       members // the fields that only fit a column loosely
	ownSchemas  map[int]schemaOwner
}

// row turns one record into an action and cells. After an error it goes on, so that even a bad record shows its primary key.
type row struct {
	*table
	*record
	*converter

	content content // the object whose fields go to columns
	op      byte    // of a change event; 0 if it does not say
	logged  bool    // the table keeps each event as a row

	matched     int   // the fields that have a column
	unavailable []int // the columns that the record says are unchanged
	bad, waits  error // the first of each kind
}

func (t *table) convert(ctx context.Context, r *record, s *converter) error {
	if cap(s.cells)-len(s.cells) < len(t.Columns) {
		s.cells = make([]cell, 0, max(len(t.Columns), 4096))
	}
	start := len(s.cells)
	s.given = append(s.given[:0], make([]bool, len(t.Columns))...)
	w := &s.row
	*w = row{table: t, record: r, converter: s}
	err := w.fill(ctx)
	r.cells = s.cells[start:len(s.cells):len(s.cells)]
	return cmp.Or(err, w.bad, w.waits)
}

func (w *row) fail(err error) { w.bad = cmp.Or(w.bad, err) }
func (w *row) wait(err error) { w.waits = cmp.Or(w.waits, err) }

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
	tombstone := w.open(&value)
	w.action = w.chooseAction(tombstone)
	if w.action == deleteRow || w.action == expectNoRow {
		return cmp.Or(w.fillDeletion(ctx, tombstone), err)
	}

	w.setFields()
	for _, i := range w.parts {
		err = cmp.Or(err, w.setPart(ctx, i, value.JSON))
	}
	if w.action == upsertRow && !w.cfg.Upsert && slices.ContainsFunc(w.keyFields, w.lacks) { // the primary key is the table's own
		w.action = w.actionWithoutKey()
	}
	if w.action == upsertRow {
		err = cmp.Or(w.completeKey(ctx), err)
		w.setOmitted(value.Fields)
	}
	w.check(tombstone)
	return err
}

// open finds the content of the value, and reports whether it stands for a tombstone. It sets the JSON of an invalid value to nil.
//
// An envelope stays closed if the table has a column for its content, unless the row within has a field of that name too.
func (w *row) open(value *schemaregistry.Decoded) (tombstone bool) {
	v, err := w.valueOpener.open(value)
	if err != nil || !isObject(value.JSON) && !isJSON(value.JSON) {
		value.JSON = nil
		return w.isTombstone()
	}
	keeps := func(name string) bool { return w.hasField(name) && v.row.fields.get(name) == nil }
	switch {
	case v.inConnect && len(v.row.fields) > 0 && keeps("payload"), v.inConnect && w.hasField("payload") && keeps("schema"):
		w.content = v.whole
	case v.inEvent && (keeps("op") || keeps("before") || keeps("after")):
		w.content = v.payload
	case v.inEvent:
		w.content, w.op, w.isEvent, value.Fields = v.row, v.op, true, nil
		w.logged = !w.cfg.Upsert && w.keepsValue
	default:
		w.content = v.payload
		w.op, w.isEvent = flattenedOperation(w.content.fields)
		w.content.connect = w.content.connect || w.isEvent
		w.logged = w.isEvent && !w.cfg.Upsert && (w.keepsValue || w.hasField(deletedField) || w.hasField(opField))
		if w.op == 'd' && w.hasField(deletedField) { // the row stays, and is marked
			w.op = 'u'
		}
		return v.inConnect && isNull(v.payload.json)
	}
	return false
}

// chooseAction applies a change event as it says, with or without --upsert.
func (w *row) chooseAction(tombstone bool) action {
	switch {
	case w.logged:
		return insertRow
	case w.op == 't':
		w.wait(fmt.Errorf("the record is Debezium's event for a TRUNCATE, which the sink does not apply. Delete the rows of %s that the source "+
			"no longer has, purge the dead letters from before it, and then skip the record", w.Name))
		return superseded
	case w.op != 0 && !bytes.ContainsRune([]byte("crud"), rune(w.op)):
		w.wait(fmt.Errorf("the record is Debezium's event with the operation %q, which the sink does not apply", w.op))
		return superseded
	case w.isEvent && len(w.keys) == 0:
		return w.actionWithoutKey()
	case w.isEvent && w.keepsKey && !w.cfg.Upsert: // the tombstone after a deletion would become a row
		w.wait(fmt.Errorf("the record is a change event of Debezium, and %s has the column %s. Pass --upsert to apply the events, or add the column %s to keep each as a row",
			w.Name, keyColumn, valueColumn))
		return superseded
	case w.op == 'd', tombstone && w.cfg.Upsert:
		return deleteRow
	case tombstone && !w.keepsKey:
		return expectNoRow
	case w.isEvent, w.cfg.Upsert:
		return upsertRow
	}
	return insertRow
}

// actionWithoutKey is chooseAction for a change event that cannot name a row.
func (w *row) actionWithoutKey() action {
	if w.op == 'u' || w.op == 'd' {
		w.wait(fmt.Errorf("the record is Debezium's event for an update or a deletion, but %s has no primary key among its fields. "+
			"Give the table the primary key of the source, or add the column %s to keep each event as a row", w.Name, valueColumn))
	}
	return insertRow
}

// check refuses a record whose row would lack what the record is about.
func (w *row) check(tombstone bool) {
	switch {
	case tombstone || w.keepsValue || w.action == superseded:
	case w.content.json == nil && !w.isEvent:
		w.fail(w.notJSON())
	case !isObject(w.content.json):
		w.fail(badRecord("the value is not an object, so it has no fields; a column %s can take it", valueColumn))
	case w.matched == 0 && w.waits == nil && (len(w.content.fields) > 0 || w.action == insertRow && !w.keepsKey):
		w.fail(badRecord("no field of the value has a column in %s", w.Name))
	}
	switch {
	case len(w.unavailable) == 0:
	case w.action == upsertRow:
		w.action = updateRow
	default:
		w.fail(badRecord("column %q: Debezium has left out its value as unchanged, so the record can only update a row; use --upsert", w.Columns[w.unavailable[0]].Name))
	}
}

// lacks reports whether the record has said nothing about a column so far.
func (w *row) lacks(column int) bool { return !w.given[column] }

func (w *row) set(column int, text []byte) {
	c := &w.Columns[column]
	w.given[column] = true
	w.converter.cells = append(w.converter.cells, cell{column, text, text != nil && c.Category == "D" && c.utcCast() != "" && mayHaveZone(text)})
}

func (w *row) setJSON(column int, value []byte, from source) {
	text, err := w.Columns[column].text(value, from)
	w.fail(err)
	w.set(column, text)
}

func (w *row) setFields() {
	w.loose = w.loose[:0]
	for _, m := range w.content.fields {
		switch i, loose, found := w.columnFor(m.name); {
		case !found:
			w.dropField(m.name, false)
		case loose:
			w.loose = append(w.loose, m)
		case w.given[i]:
			w.fail(badRecord("the value has two fields for column %q", w.Columns[i].Name))
		default:
			w.setField(i, m)
		}
	}
	taken := make([]int, 0, 32) // the columns of these fields
	for _, m := range w.loose {
		switch i, _, _ := w.columnFor(m.name); {
		case slices.Contains(taken, i):
			w.fail(badRecord("the value has two fields for column %q", w.Columns[i].Name))
			return
		case w.lacks(i):
			taken = append(taken, i)
			w.setField(i, m)
		default:
			w.dropField(m.name, false)
		}
	}
}

// setField writes an identity that is GENERATED ALWAYS only if it names the row, or comes from a table like this one.
func (w *row) setField(i int, m member) {
	switch c := &w.Columns[i]; {
	case c.Generated && w.content.connect: // the table computes it again
	case c.Generated, c.Identity == "a" && !w.content.connect && (!c.Key || !w.cfg.Upsert):
		w.dropField(m.name, true)
	case c.Key && isUnavailable(m.value): // the record key may have it
	case isUnavailable(m.value) && !w.logged:
		w.given[i], w.unavailable = true, append(w.unavailable, i)
		w.matched++
	default:
		w.setJSON(i, m.value, w.content.field(m.name))
		w.matched++
	}
}

// dropField handles a field that is not written.
func (w *row) dropField(name []byte, generated bool) {
	switch {
	case w.waits != nil || w.keepsValue || w.cfg.IgnoreUnknownFields:
	case w.isEvent && bytes.HasPrefix(name, []byte("__")): // it describes the event, and not the row
	case generated:
		w.wait(fmt.Errorf("the field %.100q cannot be written, because its column in %s is GENERATED ALWAYS. Change the column, as to an identity BY DEFAULT, "+
			"or pass --ignore-unknown-fields", name, w.Name))
	case slices.Contains(recordColumns, string(name)):
		w.wait(fmt.Errorf("the field %q cannot be written, because a column of that name takes a part of the record. Add the column %s, or pass --ignore-unknown-fields", name, valueColumn))
	default:
		w.wait(fmt.Errorf("the field %.100q has no column in %s. Add the column, or pass --ignore-unknown-fields", name, w.Name))
	}
}

// setOmitted handles the columns that an update changes though the value has no field for them. declared lists fields of the
// value's schema. An omitted one is null, or else the column's default if that cannot be NULL.
func (w *row) setOmitted(declared []string) {
	omit := func(name string) {
		switch i, _, found := w.columnFor([]byte(name)); {
		case !found || w.given[i] || !w.Columns[i].isReset():
		case w.Columns[i].NotNull:
			w.given[i], w.resets = true, append(w.resets, i)
		default:
			w.set(i, nil)
		}
	}
	for _, name := range declared {
		omit(name)
	}
	if t := w.content.typ; t != nil && len(t.Fields) > len(w.content.fields) {
		for name := range t.Fields {
			omit(name)
		}
	}
	for i := 0; i < len(w.Columns) && w.cfg.ReplaceRows; i++ {
		if w.lacks(i) && w.Columns[i].isReset() {
			w.resets = append(w.resets, i)
		}
	}
}

// setPart sets one of the recordColumns. value is the record's value as JSON, if it has one.
func (w *row) setPart(ctx context.Context, i int, value []byte) error {
	switch c := &w.Columns[i]; {
	case c.Name == keyColumn:
		return w.setKey(ctx, i)
	case c.Name == partitionColumn:
		w.setJSON(i, quote([]byte(w.Partition)), source{})
	case c.Name == offsetColumn:
		w.set(i, strconv.AppendInt(nil, w.Offset, 10))
	case c.Name == timestampColumn && c.Category == "N":
		w.set(i, strconv.AppendInt(nil, w.millis(), 10))
	case c.Name == timestampColumn:
		w.setJSON(i, w.appendTime(nil), source{})
	case c.Name == headersColumn:
		w.set(i, w.headers())
	case w.isTombstone(): // the remaining cases are those of valueColumn
		w.set(i, nil)
	case c.isBytea():
		w.set(i, byteaText(w.Value))
	case value != nil:
		w.setJSON(i, value, source{})
	case c.isJSON():
		w.fail(w.notJSON())
	default:
		w.set(i, w.Value)
	}
	return nil
}
