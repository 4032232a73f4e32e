package schemaregistry

import (
	"encoding/json"
	"slices"
	"strconv"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/avro"
)

const (
	timeOfDay = "15:04:05.999999999"
	localTime = "2006-01-02T" + timeOfDay
)

// avroTimes lists the logical types that count units since 1970 or since midnight.
var avroTimes = map[string]struct {
	unit   time.Duration
	layout string
}{
	"date":                   {24 * time.Hour, time.DateOnly},
	"time-millis":            {time.Millisecond, timeOfDay},
	"time-micros":            {time.Microsecond, timeOfDay},
	"timestamp-millis":       {time.Millisecond, time.RFC3339Nano},
	"timestamp-micros":       {time.Microsecond, time.RFC3339Nano},
	"timestamp-nanos":        {time.Nanosecond, time.RFC3339Nano},
	"local-timestamp-millis": {time.Millisecond, localTime},
	"local-timestamp-micros": {time.Microsecond, localTime},
	"local-timestamp-nanos":  {time.Nanosecond, localTime},
}

// settleLogicalTypes gives each type in a schema's JSON a logical type that the library accepts, or none.
func settleLogicalTypes(node any) {
	switch node := node.(type) {
	case []any:
		for _, item := range node {
			settleLogicalTypes(item)
		}
	case map[string]any:
		moveLogicalType(node)
		dropInvalidLogicalType(node)
		for _, value := range node {
			settleLogicalTypes(value)
		}
	}
}

// moveLogicalType moves the logical type of a field to its type, if that is an object. The two may
// each have some of the attributes, and those of the type count.
func moveLogicalType(field map[string]any) {
	target := field["type"]
	if union, ok := target.([]any); ok { // it applies to the first branch that is not null
		if i := slices.IndexFunc(union, func(branch any) bool { return branch != "null" }); i >= 0 {
			target = union[i]
		}
	}
	object, ok := target.(map[string]any)
	if !ok || field["logicalType"] == nil {
		return
	}
	for _, key := range []string{"logicalType", "precision", "scale"} {
		if object[key] == nil && field[key] != nil {
			object[key] = field[key]
		}
		delete(field, key)
	}
}

// dropInvalidLogicalType removes the attributes of a logical type for which the library would refuse
// the whole schema. The specification says to ignore such a type. object is a type or a field.
func dropInvalidLogicalType(object map[string]any) {
	name, isText := object["logicalType"].(string)
	decimal := avro.SchemaNode{Type: "bytes", LogicalType: "decimal", Precision: avroInt(object["precision"]), Scale: avroInt(object["scale"])}
	if object["type"] == "fixed" {
		decimal.Type, decimal.Size = "fixed", avroInt(object["size"])
	}
	if name == "decimal" && decimal.OkLogicalType() {
		object["precision"], object["scale"] = decimal.Precision, decimal.Scale // they may have been strings
		return
	}
	delete(object, "precision")
	delete(object, "scale")
	if name == "decimal" || !isText {
		delete(object, "logicalType")
	}
}

// avroInt returns 0 for an absent attribute, and a negative number for one that is not an integer.
func avroInt(attribute any) int {
	text := ""
	switch attribute := attribute.(type) {
	case nil:
		return 0
	case json.Number:
		text = attribute.String()
	case string:
		text = attribute
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		return -1
	}
	return n
}

// writeAvroInteger writes a time as text. It writes a number if the text could not express it.
func writeAvroInteger(out *output, logicalType string, n int64) {
	kind, isTime := avroTimes[logicalType]
	if !isTime {
		out.int(n)
		return
	}
	const year1, year10000, day = -62135596800, 253402300800, 86400 // in Unix seconds
	seconds, nanoseconds := int64(int32(n))*day, int64(0)
	if perSecond := int64(time.Second / kind.unit); perSecond > 0 {
		seconds, nanoseconds = n/perSecond, n%perSecond*int64(kind.unit)
	}
	if seconds < year1 || seconds >= year10000 || kind.layout == timeOfDay && (n < 0 || seconds >= day) {
		out.int(n)
		return
	}
	out.string(time.Unix(seconds, nanoseconds).UTC().Format(kind.layout))
}

// writeAvroBytes writes a value of type bytes or fixed.
func writeAvroBytes(out *output, n *avro.SchemaNode, b []byte) {
	switch {
	case n.LogicalType == "decimal" && decimalFits(b, n.Scale):
		out.decimal(b, n.Scale)
	case n.LogicalType == "uuid" && len(b) == len(uuid.UUID{}):
		out.string(uuid.UUID(b).String())
	case n.LogicalType == "duration":
		out.string(avro.DurationFromBytes(b).String())
	default:
		out.bytes(b)
	}
}
