package httpapi

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// schemas validates values against the schemas of an OpenAPI document.
type schemas struct {
	root any
}

// decode parses JSON without rounding its numbers.
func decode(text []byte) (any, error) { return jsonschema.UnmarshalJSON(bytes.NewReader(text)) }

// resolve follows a reference inside the document.
func (s schemas) resolve(ref string) (any, error) {
	at := s.root
	path, inside := strings.CutPrefix(ref, "#/")
	if !inside {
		return nil, fmt.Errorf("%s is not inside the document", ref)
	}
	for _, name := range strings.Split(path, "/") {
		m, _ := at.(map[string]any)
		at = m[name]
		if at == nil {
			return nil, fmt.Errorf("%s: there is no %s", ref, name)
		}
	}
	return at, nil
}

// JSON Schema ignores unknown keywords and formats, so a typo would turn a check
// off. Extend these lists when the document needs more.
var (
	schemaKeywords = strings.Fields(`$ref description default type const enum oneOf anyOf allOf
		properties additionalProperties required items minItems maxItems minLength maxLength
		minimum maximum pattern format contentEncoding`)
	schemaFormats = []any{"uuid", "date-time", "base64"}
)

func checkKeywords(schema map[string]any) error {
	for keyword, v := range schema {
		isFormat := keyword == "format" || keyword == "contentEncoding"
		if !slices.Contains(schemaKeywords, keyword) || isFormat && !slices.Contains(schemaFormats, v) {
			return fmt.Errorf("unknown keyword or format: %s: %v", keyword, v)
		}
	}
	return nil
}

// check validates v against a schema that may refer to the document's components.
func (s schemas) check(schema, v any) error {
	rules, is := schema.(map[string]any)
	if !is {
		return errors.New("no schema describes the value")
	}
	resource := maps.Clone(rules)
	resource["components"] = s.root.(map[string]any)["components"]
	c := jsonschema.NewCompiler()
	c.AssertFormat()
	c.AssertContent()
	if err := errors.Join(checkKeywords(rules), c.AddResource("schema.json", resource)); err != nil {
		return err
	}
	compiled, err := c.Compile("schema.json")
	if err != nil {
		return err
	}
	return compiled.Validate(v)
}

// The other OpenAPI tests rely on check enforcing every keyword in use.
func TestSchemaValidator(t *testing.T) {
	t.Parallel()
	doc, err := decode([]byte(`{"components":{"schemas":{"Name":{"type":"string","minLength":1}}}}`))
	if err != nil {
		t.Fatal(err)
	}
	f := func(schema, value string, fits bool) {
		t.Helper()
		rules, err := decode([]byte(schema))
		if err != nil {
			t.Fatal(err)
		}
		v, err := decode([]byte(value))
		if err != nil {
			t.Fatal(err)
		}
		if err := (schemas{doc}).check(rules, v); (err == nil) != fits {
			t.Errorf("%s with %s: %v, want it to fit: %v", schema, value, err, fits)
		}
	}
	both := func(schema, good, bad string) {
		t.Helper()
		f(schema, good, true)
		f(schema, bad, false)
	}
	both(`{"type":"integer"}`, `9223372036854775807`, `1.5`)
	both(`{"type":"integer"}`, `1e3`, `"1"`)
	both(`{"type":["string","null"]}`, `null`, `{}`)
	both(`{"type":"boolean"}`, `false`, `0`)
	both(`{"type":"array","items":{"type":"object"},"minItems":1,"maxItems":2}`, `[{}]`, `[]`)
	f(`{"items":{"type":"object"},"maxItems":2}`, `[{},{},{}]`, false)
	f(`{"items":{"type":"object"}}`, `[{},1]`, false)
	both(`{"const":true}`, `true`, `"true"`)
	both(`{"enum":["a",null]}`, `null`, `"b"`)
	both(`{"minimum":0,"maximum":9223372036854775807}`, `9223372036854775807`, `9223372036854775808`)
	f(`{"minimum":0}`, `-1`, false)
	both(`{"minLength":1,"maxLength":2}`, `"ää"`, `""`)
	f(`{"maxLength":2}`, `"abc"`, false)
	both(`{"pattern":"^a"}`, `"ab"`, `"ba"`)
	both(`{"format":"uuid"}`, `"01900000-0000-7000-8000-000000000001"`, `"1"`)
	both(`{"format":"date-time"}`, `"2026-01-02T03:04:05.678Z"`, `"2026-01-02"`)
	both(`{"contentEncoding":"base64"}`, `"/w=="`, `"/w"`)
	both(`{"$ref":"#/components/schemas/Name"}`, `"a"`, `""`)
	f(`{"$ref":"#/components/schemas/Nobody"}`, `"a"`, false)
	both(`{"required":["a"],"properties":{"a":{"type":"null"}},"additionalProperties":false}`, `{"a":null}`, `{"a":null,"b":1}`)
	f(`{"required":["a"]}`, `{}`, false)
	f(`{"properties":{"a":{"type":"null"}}}`, `{"a":1}`, false)
	both(`{"additionalProperties":{"type":"string"}}`, `{"x":"y"}`, `{"x":1}`)
	both(`{"oneOf":[{"required":["a"]},{"required":["b"]}]}`, `{"a":1}`, `{"a":1,"b":2}`)
	f(`{"oneOf":[{"required":["a"]},{"required":["b"]}]}`, `{}`, false)
	both(`{"anyOf":[{"required":["a"]},{"required":["b"]}]}`, `{"a":1,"b":2}`, `{}`)
	both(`{"allOf":[{"required":["a"]},{"required":["b"]}]}`, `{"a":1,"b":2}`, `{"a":1}`)
	f(`{"uniqueItems":true}`, `[]`, false)
}
