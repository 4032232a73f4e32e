package format

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/sr"
)

// The headers that name the schemas of a record.
const (
	KeyHeader   = "__key_schema_id"
	ValueHeader = "__value_schema_id"
)

// indexesMax limits the nesting of the Protobuf message that a header names.
const indexesMax = 100

var errHeader = errors.New("the schema header is neither byte 0 and an id, nor byte 1 and a GUID; check the producer's serializer")

// SchemaID names a schema by one of its fields. The zero ID names none.
type SchemaID struct {
	Number int
	GUID   uuid.UUID
}

// String returns a text such as "id 7".
func (id SchemaID) String() string {
	if id.GUID != uuid.Nil {
		return "GUID " + id.GUID.String()
	}
	return fmt.Sprint("id ", id.Number)
}

// Frame is a key or a value, apart from the id of its schema.
type Frame struct {
	ID      SchemaID
	Indexes []byte // Protobuf's encoded message indexes, unless they are in Payload
	Payload []byte
}

// SplitFrame finds the schema id of a key or a value. A valid header has precedence over a prefix. The
// Frame is zero if there is no id, and for nil data.
func SplitFrame(header, data []byte) (Frame, error) {
	if data == nil {
		return Frame{}, nil
	}
	if f, _, ok := parseHeader(header); ok {
		f.Payload = data
		return f, nil
	}
	if id, payload, ok := cutNumber(data); ok {
		return Frame{ID: id, Payload: payload}, nil
	}
	if len(header) > 0 {
		return Frame{}, errHeader
	}
	return Frame{}, nil
}

// DescribeFrame returns the value of a valid schema header as text, and "" for every other header.
func DescribeFrame(name string, value []byte) string {
	f, indexes, ok := parseHeader(value)
	switch {
	case !ok || name != KeyHeader && name != ValueHeader:
		return ""
	case indexes != nil:
		return fmt.Sprintf("%v, message indexes %v", f.ID, indexes)
	}
	return f.ID.String()
}

func parseHeader(header []byte) (_ Frame, indexes []int, ok bool) {
	id, encoded, ok := cutNumber(header)
	if !ok {
		id, encoded, ok = cutGUID(header)
	}
	if !ok {
		return Frame{}, nil, false
	}
	if len(encoded) == 0 {
		return Frame{ID: id, Indexes: []byte{0}}, nil, true // the first message
	}
	indexes, rest, err := new(sr.ConfluentHeader).DecodeIndex(encoded, indexesMax)
	return Frame{ID: id, Indexes: encoded}, indexes, err == nil && len(rest) == 0
}

func cutNumber(data []byte) (_ SchemaID, rest []byte, ok bool) {
	if len(data) < 5 || data[0] != 0 {
		return SchemaID{}, nil, false
	}
	number := int32(binary.BigEndian.Uint32(data[1:]))
	return SchemaID{Number: int(number)}, data[5:], number > 0 // a small 64-bit integer starts with five zero bytes
}

func cutGUID(data []byte) (_ SchemaID, rest []byte, ok bool) {
	if len(data) < 17 || data[0] != 1 {
		return SchemaID{}, nil, false
	}
	guid := uuid.UUID(data[1:])
	return SchemaID{GUID: guid}, data[17:], guid != uuid.Nil
}
