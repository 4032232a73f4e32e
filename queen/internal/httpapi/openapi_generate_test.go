package httpapi

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"queenmq/queen/internal/httpapi/openapi"
	"queenmq/queen/queentype"
)

func TestOpenAPIDocumentIsUpToDate(t *testing.T) {
	t.Parallel()
	if generated := generateDocument(t); *update {
		if err := os.WriteFile("openapi.json", generated, 0o644); err != nil {
			t.Fatal(err)
		}
	} else if !bytes.Equal(generated, openAPIDocument) {
		t.Error("openapi.json is out of date; run make golden")
	}
}

func generateDocument(t *testing.T) []byte {
	t.Helper()
	text, err := openapi.Generate(optionSchemas())
	if err != nil {
		t.Fatal(err)
	}
	return text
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
	switch o.defaultValue().(type) {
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
	case o.Rate:
		request = jsonSchema{"oneOf": []any{request, jsonSchema{"const": 0}}}
	case o.Pattern != "":
		request["pattern"] = o.Pattern
	case o.Unit == queentype.Bytes:
		request = jsonSchema{"oneOf": []any{request, schemaRef("SizeText")}}
	case o.Unit != "":
		request = jsonSchema{"oneOf": []any{request, schemaRef("DurationText")}}
	}
	request["description"], request["default"] = help, o.defaultValue()
	return request, response
}

// numbers describes the range and the unit of a number.
func (o queueOption) numbers() string {
	return strings.TrimSuffix(fmt.Sprint(o.DescribeRange(o.limits), ", in ", o.Unit), ", in ")
}
