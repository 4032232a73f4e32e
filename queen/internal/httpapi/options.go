package httpapi

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"

	"queenmq/queen/parse"
	"queenmq/queen/queentype"
)

// queueOption is a row of the option table as a member of the JSON object "options".
type queueOption struct {
	*queentype.Option
	unit   queentype.Unit
	limits queentype.Range
}

var queueOptions = func() (options []queueOption) {
	for _, row := range queentype.Options {
		o := queueOption{row, row.Unit, queentype.Range{Min: row.Min, Max: row.Max}}
		if o.HTTPRange != nil {
			o.limits = *o.HTTPRange
		}
		if o.Name == queentype.RetentionSeconds {
			o.unit = queentype.Seconds
		}
		if o.Name != "" && !o.TopLevel {
			options = append(options, o)
		}
	}
	return options
}()

// read returns a value for Set, also after an error.
func (o queueOption) read(r *reader) (any, error) {
	switch o.DefaultValue().(type) {
	case int64:
		return o.readNumber(r)
	case float64:
		return r.float()
	case bool:
		return r.boolean()
	case []string:
		groups := []string{}
		err := r.array(func(i int) error {
			if int64(i) == o.Max {
				return refuse("", "more than %d groups", i)
			}
			v, err := r.str()
			groups = append(groups, groupOf(string(v)))
			return err
		})
		return groups, err
	}
	if o.Choices != nil {
		return r.keyword(o.Choices...)
	}
	v, err := r.str()
	if o.Pattern != "" {
		return parse.LowerPrefix(string(v)), err
	}
	return string(v), err
}

// readNumber leaves the engine to refuse a number above Max, with the code invalid_config.
func (o queueOption) readNumber(r *reader) (n int64, err error) {
	most := int64(math.MaxInt64)
	if o.HTTPRange != nil {
		most = o.HTTPRange.Max
	} else if o.Is32Bit() {
		most = math.MaxInt32
	}
	if o.unit == "" {
		return r.integer(o.limits.Min, most)
	}
	in := map[queentype.Unit]unit{queentype.Seconds: inSeconds, queentype.Milliseconds: inMillis, queentype.Bytes: inBytes}[o.unit]
	n, err = r.amount(in, o.limits.Min, most)
	if o.Name != queentype.RetentionSeconds {
		return n, err
	} else if n == 0 {
		return -1, err
	}
	return n * 1000, err
}

// value returns the option for a response. retentionSeconds is rounded up, because Kafka clients
// set retention in milliseconds.
func (o queueOption) value(from *queentype.QueueOptions) any {
	v := o.Get(from)
	if groups, ok := v.([]string); ok {
		return convert(groups, func(g *string) string { return groupName(*g) })
	}
	if ms, _ := v.(int64); o.Name == queentype.RetentionSeconds {
		ms = queentype.ShownRetentionMs(ms)
		return ms/1000 + min(ms%1000, 1)
	}
	return v
}

// encodeOptions returns a queue's options, with the read-only members windowFrom and retentionMs.
func encodeOptions(from *queentype.QueueOptions) json.RawMessage {
	b := []byte{'{'}
	for _, o := range queueOptions {
		if o.Field == "" && o.Get(from) == o.DefaultValue() { // storage and keyHash
			continue
		}
		if o.Name == "order" && !from.KeyOrder { // an older client may change ordered, and send the rest back
			continue
		}
		b = append(appendString(b, o.Name), ':')
		switch v := o.value(from).(type) {
		case int64: // the most common type, without the cost of encode
			b = appendInt(b, v)
		default:
			b = append(b, encode(v)...)
		}
		switch o.Name {
		case "dedupWindowSeconds":
			b = appendString(append(b, `,"windowFrom":`...), string(from.WindowFrom))
		case queentype.RetentionSeconds:
			b = appendInt(append(b, `,"retentionMs":`...), from.RetentionMs)
		}
		b = append(b, ',')
	}
	b[len(b)-1] = '}'
	return b
}

type jsonSchema = map[string]any

func schemaRef(name string) jsonSchema { return jsonSchema{"$ref": "#/components/schemas/" + name} }

// optionSchemas returns the OpenAPI schemas of the options in a request and in a response.
func optionSchemas() map[string]json.RawMessage {
	in, required := jsonSchema{}, []string{"windowFrom", "retentionMs"}
	out := jsonSchema{
		"windowFrom":  schemaRef("WindowFrom"),
		"retentionMs": jsonSchema{"description": "retentionSeconds is rounded up; this is exact. -1 is unlimited.", "type": "integer", "minimum": -1},
	}
	for name, off := range stillOptions {
		in[name] = jsonSchema{"enum": []any{json.RawMessage(off), nil}}
	}
	for _, o := range queueOptions {
		request, response := o.schemas()
		in[o.Name], out[o.Name] = request, response
		switch {
		case o.Name == "order":
			response["description"], response["enum"] = "Absent unless it is key; see ordered.", []string{queentype.OrderKey}
		case o.Field == "":
			response["description"], response["enum"] = "Absent if the queue uses the broker's default.", o.Choices[1:]
		default:
			required = append(required, o.Name)
		}
	}
	return map[string]json.RawMessage{
		"Options": encode(jsonSchema{"type": "object", "additionalProperties": false, "properties": out, "required": required}),
		"OptionsIn": encode(jsonSchema{
			"type": "object", "additionalProperties": false, "properties": in,
			"description": "The options to set. Null is the same as omitting an option.",
		}),
	}
}

func (o queueOption) schemas() (request, response jsonSchema) {
	kind, help := "string", o.Help
	request, response = jsonSchema{}, jsonSchema{}
	switch o.DefaultValue().(type) {
	case int64:
		kind, help = "integer", fmt.Sprintf("%s Values: %s.", help, o.numbers())
		// Kafka clients can set a value outside the limits of this API.
		request["minimum"], request["maximum"], response["minimum"] = o.limits.Min, o.limits.Max, min(max(o.Min, 0), o.limits.Min)
	case float64:
		kind, request["minimum"], request["maximum"] = "number", o.Min, o.Max
	case bool:
		kind = "boolean"
	case []string:
		kind, request["maxItems"] = "array", o.Max
		request["items"], response["items"] = jsonSchema{"type": "string"}, jsonSchema{"type": "string"}
	}
	request["type"], response["type"] = []string{kind, "null"}, kind
	switch {
	case o.Choices != nil:
		request["enum"], response["enum"] = append(convert(o.Choices, func(c *string) any { return *c }), nil), o.Choices
	case o.Pattern != "":
		request["pattern"] = o.Pattern
	case o.unit == queentype.Bytes:
		request = jsonSchema{"oneOf": []any{request, schemaRef("SizeText")}}
	case o.unit != "":
		request = jsonSchema{"oneOf": []any{request, schemaRef("DurationText")}}
	}
	request["description"], request["default"] = help, o.value(new(queentype.DefaultOptions()))
	return request, response
}

// numbers describes the range and the unit of a number.
func (o queueOption) numbers() string {
	return strings.TrimSuffix(fmt.Sprint(o.DescribeRange(o.limits), ", in ", o.unit), ", in ")
}
