package sink

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"queenmq/queen/api"
	"queenmq/queen/queentype"
	"queenmq/queen/schemaregistry"
)

// record is a message on its way to the destination.
type record struct {
	queentype.StoredMessage

	isEvent   bool // it is a change event of Debezium
	converted bool
	action    action
	cells     []cell
	resets    []int  // the columns that an update returns to their defaults
	decoded   int    // the bytes of JSON that the registry has made of it, which its cells may keep in memory
	rowHash   uint64 // of its primary key, if placements is to check it
	failure   error  // makes it a dead letter
}

// action is what a record does to the table.
type action uint8

const (
	insertRow   action = iota // or pass it to the function
	upsertRow                 // update the row with its primary key, or else insert one
	updateRow                 // it lacks values, so it is a dead letter if there is no row to update
	amendRow                  // the same for a replay that later records have partly overwritten
	deleteRow                 // delete the row if there is one
	expectNoRow               // a tombstone without --upsert, which is a dead letter if its row exists
	superseded                // a replay that is completed without being written
)

// changesRow reports whether the result of an action depends on the order of a row's records.
func (a action) changesRow() bool { return a >= upsertRow && a <= deleteRow }

// mayInsert reports whether an action can use the defaults of columns.
func (a action) mayInsert() bool { return a == insertRow || a == upsertRow }

// cell is the value of one column.
type cell struct {
	column int
	text   []byte // PostgreSQL's input; nil is NULL
	zoned  bool   // text may have a time zone that the column would ignore; see prepare
}

// registryError means that a record's schema could not be loaded.
type registryError struct{ error }

func (e registryError) Unwrap() error { return e.error }

func (r *record) isTombstone() bool { return r.Value == nil }
func (r *record) isReplay() bool    { return r.GroupOffset > 0 }

// isWritten reports whether a statement must handle the record.
func (r *record) isWritten() bool { return r.failure == nil && r.action != superseded }

func (r *record) size() (bytes int) {
	for _, c := range r.cells {
		bytes += len(c.text) + 40
	}
	return max(bytes, r.decoded) + 8*len(r.resets)
}

// find returns the index of a column's cell, or -1.
func (r *record) find(column int) int {
	return slices.IndexFunc(r.cells, func(c cell) bool { return c.column == column })
}

// has reports whether the record gives a column a value, which may be NULL.
func (r *record) has(column int) bool { return r.find(column) >= 0 }

// reason returns the failure as text that PostgreSQL can store.
func (r *record) reason() string { return storable(r.failure) }

// reasonCharsMax limits the text of an error, which may quote a whole record.
const reasonCharsMax = 1000

func storable(err error) string {
	return strings.ReplaceAll(strings.ToValidUTF8(fmt.Sprintf("%.*s", reasonCharsMax, err.Error()), "\ufffd"), "\x00", "\ufffd")
}

// header returns the value of the last header with a name, or nil.
func (r *record) header(name string) (value []byte) {
	for _, h := range r.Headers {
		if h.Key == name {
			value = h.Value
		}
	}
	return value
}

// value returns the value as JSON, which is nil for a tombstone. Without a schema, that JSON has not been validated.
func (r *record) value(ctx context.Context, registry *schemaregistry.Registry) (schemaregistry.Decoded, error) {
	d := registry.DecodeWithHeader(ctx, r.header("__value_schema_id"), r.Value)
	switch {
	case d.SchemaMissing():
		return schemaregistry.Decoded{}, registryError{fmt.Errorf("the value has %s: %w", d.SchemaName(), d.Err)}
	case d.Err != nil:
		return schemaregistry.Decoded{}, badRecord("the value cannot be decoded: %w", d.Err)
	case d.Replaced:
		return schemaregistry.Decoded{}, badRecord("the value has a string that is not valid Unicode")
	case d.JSON != nil:
		r.decoded += len(d.JSON)
	default:
		d.JSON = r.plainValue()
	}
	return d, nil
}

// plainValue returns the value without a byte order mark, and without the white space of JSON around it.
func (r *record) plainValue() []byte {
	return bytes.Trim(bytes.TrimPrefix(r.Value, []byte("\ufeff")), " \t\r\n")
}

// notJSON says why a value without a schema is not valid JSON.
func (r *record) notJSON() error {
	cause := json.Unmarshal(r.plainValue(), new(jsontext.Value), jsontext.AllowDuplicateNames(true))
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](cause); ok {
		cause = fmt.Errorf("%w at byte %d", syntax.Err, syntax.ByteOffset)
	}
	return badRecord("the value is not JSON, and has no schema id: %w", cause)
}

// key returns the key as JSON, and with a Format if it has a schema. A key that is no JSON object or string counts as text.
// The JSON is nil if there is no key, or if it is binary and has no schema. Any binary key, such as an integer or a UUID, can
// look as if it had a schema id.
func (r *record) key(ctx context.Context, registry *schemaregistry.Registry) (key schemaregistry.Decoded, _ error) {
	switch d := registry.DecodeWithHeader(ctx, r.header("__key_schema_id"), r.Key); {
	case d.JSON != nil && !d.Replaced:
		r.decoded += len(d.JSON)
		return d, nil
	case d.SchemaMissing() && !errors.Is(d.Err, schemaregistry.ErrNotInRegistry):
		return key, registryError{fmt.Errorf("the key has %s: %w", d.SchemaName(), d.Err)}
	case r.Key == nil || !isText(r.Key):
		return key, nil
	}
	key.JSON = bytes.Trim(r.Key, " \t\r\n")
	if !isObject(key.JSON) && !isString(key.JSON) || !jsontext.Value(key.JSON).IsValid() {
		key.JSON = quote(r.Key)
	}
	return key, nil
}

// headers returns the headers as in the HTTP API, except that text with a NUL is in base64 too.
func (r *record) headers() []byte {
	if len(r.Headers) == 0 {
		return []byte("[]")
	}
	headers := make([]api.Header, len(r.Headers))
	for i, h := range r.Headers {
		headers[i].Key = h.Key
		if !isText([]byte(h.Key)) {
			headers[i] = api.Header{KeyBase64: []byte(h.Key)}
		}
		if h.Value != nil && isText(h.Value) {
			headers[i].Value = new(string(h.Value))
		} else {
			headers[i].ValueBase64 = h.Value
		}
	}
	text, _ := json.Marshal(headers) // it fails only for invalid UTF-8
	return text
}

// millis returns the record's timestamp. As in Kafka, -1 means none.
func (r *record) millis() int64 { return max(r.Timestamp.UnixMilli(), -1) }

// appendTime appends the record's timestamp as JSON.
func (r *record) appendTime(b []byte) []byte {
	if r.millis() < 0 {
		return append(b, "null"...)
	}
	return r.Timestamp.UTC().AppendFormat(b, `"2006-01-02T15:04:05.000Z"`)
}
