package httpapi

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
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
	if err := c.AddResource("schema.json", resource); err != nil {
		return err
	}
	compiled, err := c.Compile("schema.json")
	if err != nil {
		return err
	}
	return compiled.Validate(v)
}

// The other OpenAPI tests rely on check keeping large numbers exact, enforcing formats and following references.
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
	both(`{"minimum":0,"maximum":9223372036854775807}`, `9223372036854775807`, `9223372036854775808`)
	both(`{"format":"uuid"}`, `"01900000-0000-7000-8000-000000000001"`, `"1"`)
	both(`{"format":"date-time"}`, `"2026-01-02T03:04:05.678Z"`, `"2026-01-02"`)
	both(`{"contentEncoding":"base64"}`, `"/w=="`, `"/w"`)
	both(`{"$ref":"#/components/schemas/Name"}`, `"a"`, `""`)
	f(`{"$ref":"#/components/schemas/Nobody"}`, `"a"`, false)
}
