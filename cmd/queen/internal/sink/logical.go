package sink

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"time"

	"queenmq/queen/schemaregistry"
)

// connectTimes lists the logical types of Connect and Debezium that count a unit of time.
var connectTimes = map[string]struct {
	kind timeKind
	unit time.Duration
}{
	"org.apache.kafka.connect.data.Date":      {aDate, day},
	"org.apache.kafka.connect.data.Time":      {aTimeOfDay, time.Millisecond},
	"org.apache.kafka.connect.data.Timestamp": {anInstant, time.Millisecond},
	"io.debezium.time.Date":                   {aDate, day},
	"io.debezium.time.Time":                   {aTimeOfDay, time.Millisecond},
	"io.debezium.time.MicroTime":              {aTimeOfDay, time.Microsecond},
	"io.debezium.time.NanoTime":               {aTimeOfDay, time.Nanosecond},
	"io.debezium.time.Timestamp":              {anInstant, time.Millisecond},
	"io.debezium.time.MicroTimestamp":         {anInstant, time.Microsecond},
	"io.debezium.time.NanoTimestamp":          {anInstant, time.Nanosecond},
	"io.debezium.time.MicroDuration":          {aDuration, time.Microsecond},
	"io.debezium.time.NanoDuration":           {aDuration, time.Nanosecond},
}

const (
	// These are PostgreSQL's limits for numeric, of which the first is 147,455 digits.
	decimalBytesMax = 62_000
	decimalScaleMax = 16383

	bitsMax = 1 << 14
)

// A few bytes of a decimal or of bits can stand for thousands, so an array or an object of them may only grow so much.
var errGrowth = errors.New("its decimals or bit strings are too large once they are decoded")

func decodedBytesMax(value []byte) int { return 32*len(value) + 32<<10 }

// logicalText returns PostgreSQL's input for a value of a logical type. It returns nil for a value that needs no decoding.
func logicalText(t *connectType, value []byte) ([]byte, error) {
	if t == nil || t.Name == "" {
		return nil, nil
	}
	if counted, isTime := connectTimes[t.Name]; isTime && isNumber(value) {
		return connectTime(counted.kind, counted.unit, value)
	}
	switch {
	case t.Name == "org.apache.kafka.connect.data.Decimal" && isString(value): // the converter can also write a number
		return decimalText(value, t.Parameters["scale"])
	case t.Name == "io.debezium.data.VariableScaleDecimal" && isObject(value):
		return variableDecimalText(split(value))
	case t.Name == "io.debezium.data.Bits" && isString(value):
		length, _ := strconv.Atoi(t.Parameters["length"])
		return bitsText(value, length)
	case (t.Name == "io.debezium.data.geometry.Geometry" || t.Name == "io.debezium.data.geometry.Geography") && isObject(value):
		return geometryText(split(value))
	}
	return nil, nil
}

// Debezium writes PostgreSQL's infinite times as the JDBC driver's constants for them, or as what remains of those after an overflow.
var (
	infiniteDays     = map[string]string{"2146033979": "infinity", "-2147472691": "-infinity"}
	infiniteInstants = map[string]string{
		"9223372036825200000": "infinity", "-9223372036832400000": "-infinity",
		"9223372036854775807": "infinity", "-9223372036854775808": "-infinity",
	}
	infiniteTexts = map[string]string{
		"+5877611-06-21Z": "infinity", "-5877611-06-22Z": "-infinity",
		"+292278994-08-16T23:00:00Z": "infinity", "-292275055-05-16T23:00:00Z": "-infinity",
	}
	infiniteNumbers = map[string]string{"POSITIVE_INFINITY": "Infinity", "NEGATIVE_INFINITY": "-Infinity"}
)

func connectTime(kind timeKind, unit time.Duration, number []byte) ([]byte, error) {
	switch {
	case kind == aDate && infiniteDays[string(number)] != "":
		return []byte(infiniteDays[string(number)]), nil
	case kind == anInstant && infiniteInstants[string(number)] != "":
		return []byte(infiniteInstants[string(number)]), nil
	}
	return timeText(kind, unit, number)
}

func fromBase64(value []byte) ([]byte, error) {
	if isString(value) {
		if raw, err := base64.StdEncoding.AppendDecode([]byte{}, unquote(value)); err == nil {
			return raw, nil
		}
	}
	return nil, fmt.Errorf("%.40s is not bytes as a string in base64", value)
}

func decimalText(unscaled []byte, scaleText string) ([]byte, error) {
	raw, err := fromBase64(unscaled)
	if err != nil {
		return nil, err
	}
	scale, err := strconv.Atoi(scaleText)
	if err != nil || scale < -decimalScaleMax || scale > decimalScaleMax || len(raw) > decimalBytesMax {
		return nil, fmt.Errorf("a decimal of %d bytes with the scale %.20q is not a number that PostgreSQL can store", len(raw), scaleText)
	}
	return []byte(schemaregistry.DecimalText(raw, scale)), nil
}

func variableDecimalText(fields members) ([]byte, error) {
	return decimalText(fields.get("value"), string(fields.get("scale")))
}

// bitsText writes little-endian bytes as a bit string.
func bitsText(value []byte, length int) ([]byte, error) {
	raw, err := fromBase64(value)
	if err != nil {
		return nil, err
	}
	text := []byte{}
	for i := len(raw) - 1; i >= 0; i-- {
		text = fmt.Appendf(text, "%08b", raw[i])
	}
	text = bytes.TrimLeft(text, "0")
	if length < 1 || length > bitsMax { // there is no length, so the leading zeros are lost
		length = 1
	}
	return append(bytes.Repeat([]byte("0"), max(length-len(text), 0)), text...), nil
}

// geometryText returns the input of PostGIS.
func geometryText(fields members) (text []byte, _ error) {
	wkb, err := fromBase64(fields.get("wkb"))
	if srid := fields.get("srid"); isNumber(srid) {
		text = fmt.Appendf(text, "SRID=%s;", srid)
	}
	return fmt.Appendf(text, "%X", wkb), err
}

// appendPlainJSON appends a value for a json column, with the logical types within it decoded.
func appendPlainJSON(b []byte, t *connectType, value []byte, depth int) ([]byte, error) {
	text, err := logicalText(t, value)
	switch {
	case err != nil:
		return nil, err
	case text != nil:
		return append(b, quote(text)...), nil
	case t != nil && t.Name == "io.debezium.data.Json" && isString(value) && isJSON(unquote(value)):
		return append(b, unquote(value)...), nil
	case t == nil || t.Fields == nil && t.Element == nil || value[0] != '{' && value[0] != '[':
		return append(b, value...), nil
	case depth > nestingMax:
		return nil, fmt.Errorf("the value is nested more than %d levels deep", nestingMax)
	}
	limit := len(b) + decodedBytesMax(value)
	b = append(b, value[0])
	for i, m := range split(value) {
		if i > 0 {
			b = append(b, ',')
		}
		if isObject(value) {
			b = append(append(b, quote(m.name)...), ':')
		}
		b, err = appendPlainJSON(b, t.Field(m.name), m.value, depth+1)
		if err != nil || len(b) > limit {
			return nil, cmp.Or(err, errGrowth)
		}
	}
	return append(b, value[len(value)-1]), nil
}

// nestingMax limits appendPlainJSON, which reads a value once for each level above it.
const nestingMax = 100

// unavailable has the forms in which Debezium says that an update has not changed a large value, which PostgreSQL has then not sent.
var unavailable = func() map[string]bool {
	const text = "__debezium_unavailable_value"
	asBytes := `"` + base64.StdEncoding.EncodeToString([]byte(text)) + `"`
	asMap := `{"` + text + `":"` + text + `"}`
	var numbers []byte
	for _, char := range []byte(text) {
		numbers = fmt.Appendf(numbers, ",%d", char)
	}
	return map[string]bool{
		`"` + text + `"`: true, `["` + text + `"]`: true,
		asBytes: true, "[" + asBytes + "]": true,
		asMap: true, string(quote([]byte(asMap))): true,
		"[" + string(numbers[1:]) + "]":            true,
		`["b68a35a7-17ad-35b3-af2a-ae46edb4545a"]`: true, // the text as a name-based UUID
	}
}()

func isUnavailable(value []byte) bool {
	return len(value) >= 30 && len(value) <= 120 && unavailable[string(value)]
}
