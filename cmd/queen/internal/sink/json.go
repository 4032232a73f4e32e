package sink

import (
	"bytes"
	"errors"
	"slices"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"
)

// member is a member of a JSON object, or an element of an array, which has no name.
type member struct {
	name  []byte // without quotes
	value []byte // JSON
}

// members lists the members of an object.
type members []member

// get returns the value of a member, or nil.
func (ms members) get(name string) []byte {
	if i := slices.IndexFunc(ms, func(m member) bool { return string(m.name) == name }); i >= 0 {
		return ms[i].value
	}
	return nil
}

// splitter splits JSON into members. It keeps its memory from one call to the next.
type splitter struct {
	input   bytes.Buffer
	decoder jsontext.Decoder
}

var errAfterValue = errors.New("there is more after the value")

// split appends the members of an object or an array to list, and validates all of text. The members may be parts of text.
func (s *splitter) split(list members, text []byte) (members, error) {
	s.input = *bytes.NewBuffer(text)
	d := &s.decoder
	d.Reset(&s.input, jsontext.AllowDuplicateNames(true))
	next := func() ([]byte, error) {
		v, err := d.ReadValue()
		return text[d.InputOffset()-int64(len(v)) : d.InputOffset()], err
	}
	_, err := d.ReadToken()
	for err == nil && d.PeekKind() != '}' && d.PeekKind() != ']' {
		var m member
		if text[0] == '{' {
			m.name, err = next()
			if err != nil {
				break
			}
			m.name = unquote(m.name)
		}
		m.value, err = next()
		list = append(list, m)
	}
	if err == nil {
		_, err = d.ReadToken()
	}
	if err == nil && d.InputOffset() < int64(len(text)) {
		err = errAfterValue
	}
	return list, err
}

// split returns the members of an object or an array that is known to be valid.
func split(text []byte) members {
	list, _ := new(splitter).split(nil, text)
	return list
}

func isObject(value []byte) bool { return len(value) > 0 && value[0] == '{' }
func isString(value []byte) bool { return len(value) > 0 && value[0] == '"' }
func isNull(value []byte) bool   { return string(value) == "null" }

func isNumber(value []byte) bool {
	return len(value) > 0 && (value[0] == '-' || value[0] >= '0' && value[0] <= '9')
}

func isJSON(text []byte) bool {
	return jsontext.Value(text).IsValid(jsontext.AllowDuplicateNames(true))
}

// isText reports whether PostgreSQL can store bytes as text.
func isText(b []byte) bool { return utf8.Valid(b) && bytes.IndexByte(b, 0) < 0 }

// quote returns UTF-8 as a JSON string.
func quote(text []byte) []byte {
	quoted, _ := jsontext.AppendQuote(nil, text)
	return quoted
}

// unquote returns the text of a valid JSON string.
func unquote(quoted []byte) []byte {
	if bytes.IndexByte(quoted, '\\') < 0 {
		return quoted[1 : len(quoted)-1]
	}
	text, _ := jsontext.AppendUnquote(nil, quoted)
	return text
}
