// Package avro parses and compares Avro schemas by the rules of Apache Avro's Java library.
package avro

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"queenmq/queen/internal/registry/format"
)

// Type is an Avro type. All uses of a named type share its definition, so a recursive type is a cycle.
type Type struct {
	Kind     string   // the name of a primitive type, or record, enum, fixed, array, map or union
	Fields   []*Field // of a record
	Symbols  []string // of an enum
	Size     int      // of a fixed type
	Element  *Type    // of an array or a map
	Branches []*Type  // of a union
	Logical  string   // the logical type, if it is known and valid
	Scale    int      // of a decimal

	// Layout sets these for a type from Kafka Connect.
	ConnectName       string
	ConnectParameters map[string]string

	declaration
	shortName string         // Name without its namespace
	isError   bool           // the record is declared with the type "error"
	index     map[string]int // the positions of the fields, the symbols, or the labels of the branches
}

// Field is a field of a record.
type Field struct {
	Type *Type
	declaration
}

// declaration holds what types and fields have in common.
type declaration struct {
	Name       string   // the full name of a named type, or the name of a field
	aliases    []string // sorted, and spelled like Name
	doc        string
	properties map[string]any // the default, the sort order, the logical type and custom attributes
}

func (d *declaration) hasDefault() bool {
	_, has := d.properties["default"]
	return has
}

// label identifies a type in a message, and among the branches of a union.
func (t *Type) label() string {
	if t.Name != "" {
		return t.Name
	}
	return t.Kind
}

type schema struct {
	text string
	root *Type
}

// Text implements format.Schema.
func (s *schema) Text() string { return s.text }

// wrappedName matches what Confluent's Python serializer makes of a schema that is only a name. Java
// cannot parse that, so Parse stores the name alone.
var wrappedName = regexp.MustCompile(`^\{"type":"([^"\\]*)"\}$`)

// Parse parses an Avro schema.
func Parse(in format.Input) (format.Schema, error) {
	if !utf8.ValidString(in.Text) {
		return nil, errors.New("the text is not valid UTF-8; save it in that encoding")
	}
	in.Text = jsonOf(in.Text, in.Accepted)
	if m := wrappedName.FindStringSubmatch(in.Text); m != nil && !slices.Contains(primitives, m[1]) && contentKeys[m[1]] == "" {
		in.Text = `"` + m[1] + `"`
	}
	root, err := newParser(new(format.Size)).parseInput(in)
	if err != nil {
		return nil, err
	}
	var text bytes.Buffer
	if err := json.Compact(&text, []byte(in.Text)); err != nil {
		return nil, err
	}
	return &schema{text.String(), root}, nil
}

// Layout parses a schema like Parse, but keeps only what a decoder needs. It adds the schema's parts to size.
func Layout(in format.Input, size *format.Size) (*Type, error) {
	p := newParser(size)
	root, err := p.parseInput(in)
	for _, t := range p.types {
		t.setConnect()
		t.declaration, t.index = declaration{}, nil
		for _, f := range t.Fields {
			f.declaration = declaration{Name: f.Name}
		}
	}
	return root, err
}

func (p *parser) parseInput(in format.Input) (root *Type, _ error) {
	for i, r := range in.References {
		replaces := func(later format.Reference) bool { return r.Name != "" && later.Name == r.Name }
		if slices.ContainsFunc(in.References[i+1:], replaces) {
			continue
		}
		if err := p.parseText(r.Text, new(*Type)); err != nil {
			return nil, fmt.Errorf("the reference %.200q: %w", r.Name, err)
		}
	}
	referenced := len(p.types)
	p.strict, p.own = !in.Accepted, map[string]bool{}
	if err := p.parseText(in.Text, &root); err != nil {
		return nil, err
	}
	err := p.link()
	if err == nil && p.strict {
		err = checkDefaults(p.types[referenced:])
	}
	return root, err
}

func (p *parser) parseText(text string, into **Type) error {
	node, err := format.DecodeJSON(jsonOf(text, !p.strict), p.size)
	if err != nil {
		return err
	}
	return p.parseType(node, place{}, into)
}

// An unterminated string or comment matches up to the end, so that no text is scanned twice.
var stringOrComment = regexp.MustCompile(`(?s)"(?:[^"\\]|\\.)*"?|//[^\r\n]*|/\*.*?(?:\*/|$)`)

// jsonOf returns the JSON of a schema. An accepted one may have more text after it, which older Java parsers ignored.
func jsonOf(text string, accepted bool) string {
	text = withoutComments(text)
	var first json.RawMessage
	if accepted && !json.Valid([]byte(text)) && json.NewDecoder(strings.NewReader(text)).Decode(&first) == nil {
		return string(first)
	}
	return text
}

// withoutComments removes the comments that Java allows in a schema. It keeps the line numbers.
func withoutComments(text string) string {
	if !strings.Contains(text, "/") || json.Valid([]byte(text)) {
		return text
	}
	return stringOrComment.ReplaceAllStringFunc(text, func(match string) string {
		if match[0] == '"' || match[1] == '*' && !strings.HasSuffix(match[2:], "*/") {
			return match
		}
		return " " + strings.Repeat("\n", strings.Count(match, "\n"))
	})
}
