package sink

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"time"
)

var (
	errBinaryKey = badRecord("the record's key is binary, and the registry has no schema that fits it. Only a bytea column can take it, " +
		"or an integer column if it has 2, 4 or 8 bytes. For another, produce keys as text, or convert them in a --function")
	errTombstone = badRecord("a tombstone has no row to append; use --upsert, or add the column %s", keyColumn)
)

// keyFor returns the record key as it goes to one column, or to several if c is nil. Its JSON is nil if it is binary.
func (w *row) keyFor(ctx context.Context, c *column) (_ opened, hasSchema bool, _ error) {
	integer := c != nil && c.isInteger() && !c.Array && slices.Contains([]int{2, 4, 8}, len(w.Key)) && w.header("__key_schema_id") == nil
	if integer && w.cfg.IntegerKeys {
		return integerKey(w.Key), false, nil
	}
	key, err := w.key(ctx, w.cfg.Registry)
	hasSchema = key.Format != ""
	switch {
	case err != nil:
		return opened{}, false, err
	case integer && hasSchema:
		err = w.requireOwnSchema(ctx, key.SchemaID)
	case integer && (key.JSON == nil || w.Key[0] < ' '): // no text starts with a control character
		return integerKey(w.Key), false, nil
	}
	v, _ := w.keyOpener.open(&key) // it is valid
	v.payload.connect = v.payload.connect || w.isEvent
	return v, hasSchema, err
}

// integerKey reads the big-endian key of Kafka's ShortSerializer, IntegerSerializer or LongSerializer.
func integerKey(raw []byte) opened {
	var padded [8]byte
	copy(padded[:], raw)
	c := content{json: strconv.AppendInt(nil, int64(binary.BigEndian.Uint64(padded[:]))>>(64-8*len(raw)), 10)}
	return opened{whole: c, payload: c}
}

// schemaOwner says whether a schema belongs to the topic's keys.
type schemaOwner struct {
	topic bool
	at    time.Time
}

// requireOwnSchema fails unless a schema is registered for the topic's keys. The bytes of an integer above 16 million can by chance
// be a valid key of another topic, which would name another row.
func (w *row) requireOwnSchema(ctx context.Context, id int) error {
	subject, owner := w.cfg.Topic+"-key", w.ownSchemas[id]
	if !owner.topic && time.Since(owner.at) >= blockedFor {
		found, err := w.cfg.Registry.HasSubject(ctx, id, subject)
		if err != nil {
			return registryError{err}
		}
		owner = schemaOwner{found, time.Now()}
		if w.ownSchemas == nil {
			w.ownSchemas = map[int]schemaOwner{}
		}
		w.ownSchemas[id] = owner
	}
	if owner.topic {
		return nil
	}
	return registryError{fmt.Errorf("the key could be an integer of 8 bytes, or a value with schema id %d. If the topic's keys are integers, pass --integer-keys. "+
		"If they have that schema, register it under the subject %q too", id, subject)}
}

// setKey puts the whole record key in keyColumn. Like valueColumn, that keeps Connect's envelope if the table has both.
func (w *row) setKey(ctx context.Context, i int) error {
	if w.Key == nil || w.Columns[i].isBytea() {
		w.set(i, byteaText(w.Key))
		return nil
	}
	switch key, _, err := w.keyFor(ctx, &w.Columns[i]); {
	case err != nil:
		return err
	case key.whole.json == nil:
		w.fail(errBinaryKey)
	case w.keepsValue:
		w.setJSON(i, key.whole.json, source{})
	default:
		w.setJSON(i, key.payload.json, source{typ: key.payload.typ})
	}
	return nil
}

// completeKey takes the columns of the primary key that are still missing from the record key.
func (w *row) completeKey(ctx context.Context) error {
	if err := w.takeKey(ctx, false); err != nil {
		return err
	}
	if at := slices.IndexFunc(w.keyFields, w.lacks); at >= 0 {
		w.fail(badRecord("neither the value nor the key has the field %q of the primary key", w.Columns[w.keyFields[at]].Name))
	}
	return nil
}

// takeKey sets the missing columns of the primary key that the record key has. With onlyFields, that key must name them.
func (w *row) takeKey(ctx context.Context, onlyFields bool) error {
	if w.Key == nil || !slices.ContainsFunc(w.keyFields, w.lacks) {
		return nil
	}
	var only *column
	if len(w.keyFields) == 1 && !onlyFields {
		only = &w.Columns[w.keyFields[0]]
	}
	key, hasSchema, err := w.keyFor(ctx, only)
	if err != nil {
		return err
	}
	w.takeKeyFields(&key.payload)
	switch {
	case only != nil && w.lacks(w.keyFields[0]) && only.isBytea() && !hasSchema && !key.inConnect:
		w.set(w.keyFields[0], byteaText(w.Key))
	case onlyFields || isObject(key.payload.json):
	case key.payload.json == nil:
		w.fail(errBinaryKey)
	case only != nil:
		w.setJSON(w.keyFields[0], key.payload.json, key.payload.source)
	}
	return nil
}

func (w *row) takeKeyFields(c *content) {
	for _, takesLoose := range []bool{false, true} {
		for _, m := range c.fields {
			if i, loose, found := w.columnFor(m.name); found && loose == takesLoose && w.Columns[i].Key && w.lacks(i) {
				w.setJSON(i, m.value, c.field(m.name))
			}
		}
	}
}

// fillDeletion sets the primary key. In a change event the record key comes first, because the old row can have made-up values
// for the columns that PostgreSQL has not sent.
func (w *row) fillDeletion(ctx context.Context, tombstone bool) (err error) {
	if w.action == expectNoRow && (len(w.keys) == 0 || !w.Selectable || w.RowSecurity) {
		w.fail(errTombstone)
		return nil
	}
	if !tombstone {
		err = w.takeKey(ctx, true)
		w.takeKeyFields(&w.content)
	}
	for _, i := range w.parts {
		if w.Columns[i].Key {
			err = cmp.Or(err, w.setPart(ctx, i, nil))
		}
	}
	err = cmp.Or(err, w.completeKey(ctx))
	switch {
	case w.action == expectNoRow && w.bad != nil:
		w.bad = errTombstone
	case tombstone && w.Key == nil:
		w.fail(badRecord("a tombstone without a key names no row"))
	case !w.Deletable:
		w.wait(fmt.Errorf("row-level security lets role %q delete no row of %s. Give it policies for SELECT and DELETE", w.cfg.role(), w.Name))
	}
	return err
}
