package schemaregistry

import (
	"slices"

	"queenmq/queen/internal/registry/avro"
)

// ConnectType is the type of a value in Kafka Connect. It may be recursive. A nil ConnectType stands for an unknown type.
type ConnectType struct {
	Name       string // of a logical type, such as io.debezium.time.MicroTimestamp
	Parameters map[string]string
	Fields     map[string]*ConnectType // of a struct
	Element    *ConnectType            // of an array, or the values of a map
}

// Field returns the type of a struct's field, or of a map's value.
func (t *ConnectType) Field(name []byte) *ConnectType {
	switch {
	case t == nil:
		return nil
	case t.Fields == nil:
		return t.Element
	}
	return t.Fields[string(name)]
}

// connectTypeOf returns nil unless a type within root has the attribute connect.name, which Connect's converters add.
func connectTypeOf(root *avro.Type) *ConnectType {
	c := connectTypes{known: map[*avro.Type]*ConnectType{}}
	t := c.of(root)
	if !c.named {
		return nil
	}
	return t
}

type connectTypes struct {
	known map[*avro.Type]*ConnectType
	named bool
}

func (c *connectTypes) of(from *avro.Type) *ConnectType {
	if from.Kind == "union" {
		branches := slices.DeleteFunc(slices.Clone(from.Branches), func(b *avro.Type) bool { return b.Kind == "null" })
		if len(branches) != 1 {
			return nil
		}
		from = branches[0]
	}
	if t := c.known[from]; t != nil {
		return t
	}
	t := &ConnectType{Parameters: from.ConnectParameters}
	c.known[from], c.named = t, c.named || from.ConnectName != ""
	if from.Logical == "" { // otherwise the decoder has applied the type
		t.Name = from.ConnectName
	}
	if from.Element != nil {
		t.Element = c.of(from.Element)
	}
	if from.Kind == "record" {
		t.Fields = map[string]*ConnectType{}
		for _, f := range from.Fields {
			t.Fields[f.Name] = c.of(f.Type)
		}
	}
	return t
}
