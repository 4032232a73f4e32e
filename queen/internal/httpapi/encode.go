package httpapi

import (
	"bytes"
	"encoding/json"
	"net/http"
	"time"

	"queenmq/queen/api"
)

// encode returns the JSON of a struct of package api. It must not be given a payload, because
// encoding/json compacts raw values.
func encode(v any) []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		panic(err) // the structs hold only values that can be encoded
	}
	// Like appendString, escape DEL, so that a response is safe to print on a terminal.
	return bytes.ReplaceAll(b.Bytes()[:b.Len()-len("\n")], []byte("\x7f"), []byte(`\u007f`))
}

// okJSON returns a 200 with v as its body.
func okJSON(v any) response { return ok(encode(v)) }

// okJSONAt is okJSON for data that was computed at the given time, which sets the Age header.
func okJSONAt(at time.Time, v any) response {
	return response{status: http.StatusOK, body: encode(v), at: at}
}

// convert applies f to each element. The result is never nil, so it is encoded as an array.
func convert[From, To any](from []From, f func(*From) To) []To {
	to := make([]To, len(from))
	for i := range from {
		to[i] = f(&from[i])
	}
	return to
}

// orNull returns nil for the zero value, and otherwise a pointer to v.
func orNull[T comparable](v T) *T {
	var zero T
	if v == zero {
		return nil
	}
	return &v
}

func timeOrNull(t time.Time) *api.Time {
	if t.IsZero() {
		return nil
	}
	return &api.Time{Time: t}
}

func ptr[T any](v T) *T { return &v }

func appendBool(b []byte, v bool) []byte {
	if v {
		return append(b, "true"...)
	}
	return append(b, "false"...)
}
