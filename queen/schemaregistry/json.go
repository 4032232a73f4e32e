package schemaregistry

import (
	"bytes"
	"encoding/json"
	"errors"

	"github.com/go-json-experiment/json/jsontext"
)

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
