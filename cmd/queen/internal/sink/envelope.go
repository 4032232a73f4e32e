package sink

import (
	"bytes"
	"slices"

	"github.com/go-json-experiment/json"

	"queenmq/queen/schemaregistry"
)

// connectType is the type that Kafka Connect has given a value. It is nil if there is none.
type connectType = schemaregistry.ConnectType

// content is a key or a value, or what is inside one of its envelopes.
type content struct {
	json   []byte
	fields members // if json is an object
	source
}

// source is what is known about the origin of a JSON value.
type source struct {
	typ     *connectType
	connect bool // Kafka Connect has written it, so it has JSON as text in a string
}

// field returns the source of a field or an element.
func (s source) field(name []byte) source { return source{s.typ.Field(name), s.connect} }

// isUntyped reports whether a value is from a change event without a schema.
func (s source) isUntyped() bool { return s.connect && s.typ == nil }

// opened is a key or a value with the content of each of its envelopes. Without an envelope, the content stays the same.
type opened struct {
	whole   content
	payload content // within Connect's {"schema", "payload"}
	row     content // within Debezium's {"before", "after", "op", ...}; the old row for a deletion

	inConnect, inEvent bool // it has that envelope
	op                 byte // of a change event
}

// opener opens the envelopes of keys or of values. A result is valid until its next call.
type opener struct {
	splitter
	lists   [3]members
	schemas []knownSchema // the recent ones
}

// knownSchema spares the parsing of Connect's schema, which each record repeats and which is most of its bytes.
type knownSchema struct {
	text   []byte
	prefix []byte // of a record, up to its payload
	typ    *connectType
}

const knownSchemasMax = 8

// open fails only if an object is not valid JSON. Other values are not validated.
func (o *opener) open(d *schemaregistry.Decoded) (v opened, err error) {
	known := o.openKnown(&v, d.JSON)
	if !known {
		v.whole, err = o.content(0, d.JSON, source{d.Connect, d.Connect != nil})
		if err != nil {
			return opened{}, err
		}
		v.payload, v.inConnect = o.payloadOf(v.whole)
	}
	v.row = v.payload
	v.op, v.inEvent = operationOf(v.payload.fields)
	if v.inEvent {
		name := "after"
		if v.op == 'd' {
			name = "before"
		}
		v.row, err = o.content(2, v.payload.fields.get(name), source{v.payload.typ.Field([]byte(name)), true})
	}
	return v, err
}

func (o *opener) content(level int, text []byte, from source) (c content, err error) {
	c = content{json: text, source: from}
	if isObject(text) {
		o.lists[level], err = o.split(o.lists[level][:0], text)
		c.fields = o.lists[level]
	}
	return c, err
}

// openKnown sets whole and payload if text is Connect's envelope with a known schema, as its converter writes it.
func (o *opener) openKnown(v *opened, text []byte) bool {
	for _, s := range o.schemas {
		rest, found := bytes.CutPrefix(text, s.prefix)
		if !found || !isObject(rest) || rest[len(rest)-1] != '}' {
			continue
		}
		payload, err := o.content(1, rest[:len(rest)-1], source{s.typ, s.typ != nil})
		if err != nil {
			return false
		}
		o.lists[0] = append(o.lists[0][:0], member{schemaName, text[len(`{"schema":`):][:len(s.text)]}, member{payloadName, payload.json})
		*v = opened{whole: content{json: text, fields: o.lists[0]}, payload: payload, inConnect: true}
		return true
	}
	return false
}

var schemaName, payloadName = []byte("schema"), []byte("payload")

// payloadOf returns the content of Connect's envelope, or else whole.
func (o *opener) payloadOf(whole content) (_ content, inConnect bool) {
	if len(whole.fields) != 2 {
		return whole, false
	}
	schema, text := whole.fields.get("schema"), whole.fields.get("payload")
	if text == nil || !isObject(schema) && !isNull(schema) {
		return whole, false
	}
	at := slices.IndexFunc(o.schemas, func(s knownSchema) bool { return bytes.Equal(s.text, schema) })
	if at < 0 {
		var parsed *connectSchema
		if json.Unmarshal(schema, &parsed) != nil || parsed != nil && parsed.Type == "" {
			return whole, false
		}
		prefix := slices.Concat([]byte(`{"schema":`), schema, []byte(`,"payload":`))
		known := knownSchema{text: prefix[len(`{"schema":`):][:len(schema)], prefix: prefix, typ: parsed.connectType()}
		o.schemas, at = slices.Insert(o.schemas[:min(len(o.schemas), knownSchemasMax-1)], 0, known), 0
	}
	payload, _ := o.content(1, text, source{o.schemas[at].typ, o.schemas[at].typ != nil}) // it is a part of valid JSON
	return payload, true
}

// connectSchema is a schema as Connect's JsonConverter writes it.
type connectSchema struct {
	Type       string            `json:"type"`
	Name       string            `json:"name"`
	Parameters map[string]string `json:"parameters"`
	Field      string            `json:"field"` // its name in a struct
	Fields     []connectSchema   `json:"fields"`
	Items      *connectSchema    `json:"items"`
	Values     *connectSchema    `json:"values"`
}

func (s *connectSchema) connectType() *connectType {
	if s == nil {
		return nil
	}
	t := &connectType{Name: s.Name, Parameters: s.Parameters, Element: s.Items.connectType()}
	switch s.Type {
	case "map":
		t.Element = s.Values.connectType()
	case "struct":
		t.Fields = map[string]*connectType{}
		for i := range s.Fields {
			t.Fields[s.Fields[i].Field] = s.Fields[i].connectType()
		}
	}
	return t
}

// eventFields lists every field that Debezium's change events have.
var eventFields = []string{"before", "after", "source", "op", "ts_ms", "ts_us", "ts_ns", "transaction", "message", "updateDescription"}

// operationOf returns the operation of a change event, such as 'u'. It reports false for any other object.
func operationOf(fields members) (op byte, isEvent bool) {
	if slices.ContainsFunc(fields, func(m member) bool { return !slices.Contains(eventFields, string(m.name)) }) {
		return 0, false
	}
	op = character(fields.get("op"))
	return op, op != 0 && (isObject(fields.get("after")) || isObject(fields.get("before")) || isObject(fields.get("source")))
}

// character returns the character of a JSON string that has just one, or 0.
func character(value []byte) byte {
	if len(value) != 3 || !isString(value) {
		return 0
	}
	return value[1]
}

// The fields that Debezium's transformation ExtractNewRecordState can add to a flattened event. Others start with "__" too.
const (
	deletedField = "__deleted"
	opField      = "__op"
)

// flattenedOperation is operationOf for a flattened event. The operation is 0 if the event only says that it is no deletion.
func flattenedOperation(fields members) (op byte, isEvent bool) {
	op = character(fields.get(opField))
	switch string(fields.get(deletedField)) {
	case `"true"`, `true`:
		return 'd', true
	case `"false"`, `false`:
		return op, true
	}
	return op, op != 0
}
