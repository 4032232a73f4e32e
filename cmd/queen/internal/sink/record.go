package sink

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"queenmq/queen/api"
	"queenmq/queen/schemaregistry"
)

// record is a message on its way to the destination. It has only those fields of api.LeasedMessage that the sink uses,
// because reading a response takes most of the sink's time.
type record struct {
	ID          rawJSON      `json:"transactionId"`
	IDBase64    []byte       `json:"transactionIdBase64"`
	Data        rawJSON      `json:"data"`
	DataBase64  []byte       `json:"dataBase64"`
	Tombstone   bool         `json:"tombstone"`
	Key         rawJSON      `json:"key"`
	KeyBase64   []byte       `json:"keyBase64"`
	Headers     []api.Header `json:"headers"`
	Partition   string       `json:"partition"`
	PartitionID int64        `json:"partitionId,string"`
	Offset      int64        `json:"offset"`
	Timestamp   rawJSON      `json:"timestamp"`
	GroupOffset int64        `json:"groupOffset"`

	cells      []cell
	decoded    int   // the bytes of JSON that the registry has made of it, which its cells may keep in memory
	failure    error // makes it a dead letter
	superseded bool  // it is a replay that is completed without being written
}

// rawJSON is a value within a response, which must outlive it.
type rawJSON []byte

// UnmarshalJSON implements json.Unmarshaler. json.Unmarshal passes a part of its input.
func (r *rawJSON) UnmarshalJSON(text []byte) error {
	*r = text
	return nil
}

// or returns the bytes of a string, or else those of its field in base64.
func (r rawJSON) or(binary []byte) []byte {
	if len(r) > 0 && r[0] == '"' {
		return unquote(r)
	}
	return binary
}

// cell is the value of one column, as PostgreSQL's text for it. nil is NULL.
type cell struct {
	column int
	text   []byte
}

// scratch holds what a lane reuses from one record or batch to the next.
type scratch struct {
	response bytes.Buffer
	records  []record
	input    bytes.Buffer
	decoder  jsontext.Decoder
	cells    []cell
	given    []bool // by column
}

// registryError means that a record's schema could not be loaded.
type registryError struct{ error }

func (e registryError) Unwrap() error { return e.error }

var errBinaryKey = badRecord("the record's key is binary, and the registry has no schema that fits it. Only a bytea column can take it. For another, produce keys as text, or convert them in a --function")

func (r *record) size() (bytes int) {
	for _, c := range r.cells {
		bytes += len(c.text) + 32
	}
	return max(bytes, r.decoded)
}

// find returns the index of a column's cell, or -1.
func (r *record) find(column int) int {
	return slices.IndexFunc(r.cells, func(c cell) bool { return c.column == column })
}

// has reports whether the record gives a column a value, which may be NULL.
func (r *record) has(column int) bool { return r.find(column) >= 0 }

// reason returns the failure as text that PostgreSQL can store.
func (r *record) reason() string {
	return strings.ReplaceAll(strings.ToValidUTF8(fmt.Sprintf("%.*s", reasonCharsMax, r.failure.Error()), "\ufffd"), "\x00", "\ufffd")
}

func (r *record) rawValue() []byte {
	if r.Data != nil {
		return r.Data
	}
	return r.DataBase64
}

func (r *record) rawKey() []byte { return r.Key.or(r.KeyBase64) }

// value returns the value as JSON. It returns nil for a tombstone, and for bytes that are not JSON and have no schema.
func (r *record) value(ctx context.Context, registry *schemaregistry.Registry) ([]byte, error) {
	if r.Tombstone {
		return nil, nil
	}
	switch d := registry.DecodeWithHeader(ctx, api.HeaderValue(r.Headers, "__value_schema_id"), r.rawValue()); {
	case d.SchemaMissing():
		return nil, registryError{fmt.Errorf("the value has %s: %w", d.SchemaName(), d.Err)}
	case d.Err != nil:
		return nil, badRecord("the value cannot be decoded: %w", d.Err)
	case d.Replaced:
		return nil, badRecord("the value has a string that is not valid Unicode")
	case d.JSON != nil:
		r.decoded += len(d.JSON)
		return d.JSON, nil
	case r.Data != nil:
		return r.Data, nil
	}
	if text := bytes.Trim(bytes.TrimPrefix(r.DataBase64, []byte("\ufeff")), " \t\r\n"); jsontext.Value(text).IsValid(jsontext.AllowDuplicateNames(true)) {
		return text, nil
	}
	return nil, nil
}

// notJSON says why value has returned nil for a record that is no tombstone.
func (r *record) notJSON() error {
	cause := json.Unmarshal(r.rawValue(), new(jsontext.Value))
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](cause); ok {
		cause = fmt.Errorf("%w at byte %d", syntax.Err, syntax.ByteOffset)
	}
	return badRecord("the value is not JSON, and has no schema id: %w", cause)
}

// key returns the key as JSON. A key that is no JSON object or string counts as text. The result is nil if there is no key,
// or if it is binary and has no schema. Any binary key, such as an integer or a UUID, can look as if it had a schema id.
func (r *record) key(ctx context.Context, registry *schemaregistry.Registry) (text []byte, decoded bool, _ error) {
	raw := r.rawKey()
	switch d := registry.DecodeWithHeader(ctx, api.HeaderValue(r.Headers, "__key_schema_id"), raw); {
	case d.JSON != nil && !d.Replaced:
		r.decoded += len(d.JSON)
		return d.JSON, true, nil
	case d.SchemaMissing() && !errors.Is(d.Err, schemaregistry.ErrNotInRegistry):
		return nil, false, registryError{fmt.Errorf("the key has %s: %w", d.SchemaName(), d.Err)}
	case raw == nil || !isText(raw):
		return nil, false, nil
	}
	if v := jsontext.Value(raw); (v.Kind() == '{' || v.Kind() == '"') && v.IsValid() {
		return bytes.TrimSpace(raw), false, nil
	}
	return quote(raw), false, nil
}

// headers returns the headers as in the HTTP API, except that text with a NUL is in base64 too.
func (r *record) headers() []byte {
	headers := make([]api.Header, len(r.Headers))
	for i, h := range r.Headers {
		if !isText([]byte(h.Key)) {
			h.Key, h.KeyBase64 = "", []byte(h.Key)
		}
		if h.Value != nil && !isText([]byte(*h.Value)) {
			h.Value, h.ValueBase64 = nil, []byte(*h.Value)
		}
		headers[i] = h
	}
	text, _ := json.Marshal(headers) // it fails only for invalid UTF-8
	return text
}

// time returns the record's timestamp as JSON.
func (r *record) time() []byte {
	ms, err := strconv.ParseInt(string(r.Timestamp), 10, 64)
	if err != nil || ms < 0 {
		return []byte("null")
	}
	return time.UnixMilli(ms).UTC().AppendFormat(nil, `"2006-01-02T15:04:05.000Z"`)
}

// isText reports whether PostgreSQL can store bytes as text.
func isText(b []byte) bool { return utf8.Valid(b) && bytes.IndexByte(b, 0) < 0 }

// quote returns UTF-8 as a JSON string.
func quote(text []byte) []byte {
	quoted, _ := jsontext.AppendQuote(nil, text)
	return quoted
}

// unquote returns the text of a valid JSON string.
func unquote(quoted []byte) []byte {
	if bytes.IndexByte(quoted, '\\') < 0 {
		return quoted[1 : len(quoted)-1]
	}
	text, _ := jsontext.AppendUnquote(nil, quoted)
	return text
}

// members calls f for each member of a JSON object, or for each element of an array with a nil name. The arguments may be parts of text.
func (s *scratch) members(text []byte, f func(name, value []byte) error) error {
	s.input = *bytes.NewBuffer(text)
	d := &s.decoder
	d.Reset(&s.input, jsontext.AllowDuplicateNames(true))
	next := func() ([]byte, error) {
		v, err := d.ReadValue()
		return text[d.InputOffset()-int64(len(v)) : d.InputOffset()], err
	}
	_, err := d.ReadToken()
	for err == nil && d.PeekKind() != '}' && d.PeekKind() != ']' {
		var name, value []byte
		if text[0] == '{' {
			name, err = next()
		}
		if err == nil {
			value, err = next()
		}
		if err != nil {
			break
		}
		if name != nil {
			name = unquote(name)
		}
		if err := f(name, value); err != nil {
			return err
		}
	}
	if err != nil {
		return badRecord("the JSON is not valid Unicode: %w", err)
	}
	return nil
}
