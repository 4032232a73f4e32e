package schemaregistry

import (
	"bytes"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"queenmq/queen/internal/registry/format"
)

// compileJSON reads only the names of the properties at the top level of a schema.
func compileJSON(text string) func(*output, []byte) error {
	parsed, _ := format.DecodeJSON(text, new(format.Size)) // messages can be decoded without it
	root, _ := parsed.(map[string]any)
	fields := map[string]bool{}
	addProperties(fields, root, root, map[string]bool{})
	names := slices.Sorted(maps.Keys(fields))
	return func(out *output, payload []byte) error {
		out.fields = names
		return decodeJSON(out, payload)
	}
}

// addProperties follows allOf, and references within the schema's own text. followed holds the references that it has seen.
func addProperties(fields map[string]bool, root, schema map[string]any, followed map[string]bool) {
	properties, _ := schema["properties"].(map[string]any)
	for name := range properties {
		fields[name] = true
	}
	parts, _ := schema["allOf"].([]any)
	for _, part := range parts {
		object, _ := part.(map[string]any)
		addProperties(fields, root, object, followed)
	}
	if ref, _ := schema["$ref"].(string); strings.HasPrefix(ref, "#/") && !followed[ref] {
		followed[ref] = true
		target := root
		for name := range jsontext.Pointer(ref[1:]).Tokens() {
			target, _ = target[name].(map[string]any)
		}
		addProperties(fields, root, target, followed)
	}
}

// decodeJSON rewrites JSON without spaces and needless escapes. It does not validate the message
// against its schema.
func decodeJSON(out *output, payload []byte) error {
	if !json.Valid(payload) {
		return errors.New("they are not JSON")
	}
	out.replaced = out.replaced || !jsontext.Value(payload).IsValid(jsontext.AllowDuplicateNames(true))
	in := json.NewDecoder(bytes.NewReader(payload))
	in.UseNumber()
	return copyJSON(out, in)
}

// copyJSON copies one value of valid JSON.
func copyJSON(out *output, in *json.Decoder) error {
	token, err := in.Token()
	switch token := token.(type) {
	case json.Delim:
		if token == '{' {
			return out.nested("{}", func() error { return copyMembers(out, in, true) })
		}
		return out.nested("[]", func() error { return copyMembers(out, in, false) })
	case string:
		out.string(token)
	case json.Number:
		out.raw(token.String())
	case bool:
		out.bool(token)
	default:
		out.raw("null")
	}
	return err
}

func copyMembers(out *output, in *json.Decoder, named bool) error {
	for in.More() {
		err := out.next()
		if err == nil && named {
			err = copyJSON(out, in)
			out.raw(":")
		}
		if err == nil {
			err = copyJSON(out, in)
		}
		if err != nil {
			return err
		}
	}
	_, err := in.Token() // the closing bracket
	return err
}
