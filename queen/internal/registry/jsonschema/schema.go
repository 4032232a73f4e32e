// Package jsonschema parses JSON Schemas of the drafts 4 to 2020-12, and checks their compatibility.
//
// Parse turns every draft into the same graph of nodes. Reads tries to prove that each value of the writer is
// valid for the reader. It may ignore a keyword of the writer, which only adds values, but never one of the reader.
// The two exceptions are Confluent's; see comparison.exact.
package jsonschema

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"queenmq/queen/internal/registry/format"
)

type schema struct {
	text    string
	sources []source // the references, then the schema itself
	root    *node
	// latest is the root for validators that take a text without $schema for 2020-12, as pydantic expects, and that
	// apply the keywords beside a $ref in every draft. It is root if that makes no difference. A change must pass for both.
	latest *node
}

// source is a decoded text. The schema itself has no name.
type source struct {
	name, canonical string
	value           any
	// surrogates has the escapes of surrogates, if some may be unpaired. Go decodes each of those as U+FFFD, but
	// patterns for JavaScript tell them apart.
	surrogates string
}

// Parse parses a JSON Schema. A text without a known $schema is of draft 7.
func Parse(input format.Input) (format.Schema, error) {
	sources, err := decode(input)
	if err != nil {
		return nil, err
	}
	var text bytes.Buffer
	if err := json.Compact(&text, []byte(input.Text)); err != nil {
		return nil, err
	}
	s := &schema{text: text.String(), sources: sources}
	p := &parser{defaultDraft: draft7}
	s.root = p.parse(sources, input.Accepted)
	s.latest = s.root
	if p.err == nil && p.ignoredKeyword {
		p = &parser{defaultDraft: draft2020}
		s.latest = p.parse(sources, true)
	}
	if p.err != nil {
		return nil, p.err
	}
	return s, nil
}

var surrogateEscapes = regexp.MustCompile(`(?i)(?:\\ud[89a-f]..)+`)

func decode(input format.Input) ([]source, error) {
	var size format.Size
	var sources []source
	for _, text := range append(slices.Clip(input.References), format.Reference{Text: input.Text}) {
		value, err := format.DecodeJSON(text.Text, &size)
		if err == nil {
			value, err = parseNumbers(value)
		}
		if err != nil {
			if text.Name != "" {
				err = fmt.Errorf("reference %.200q: %w", text.Name, err)
			}
			return nil, err
		}
		decoded := source{name: text.Name, canonical: canonical(value), value: value}
		if strings.Contains(decoded.canonical, "\uFFFD") {
			decoded.surrogates = strings.Join(surrogateEscapes.FindAllString(text.Text, -1), "")
		}
		sources = append(sources, decoded)
	}
	return sources, nil
}

func (s *schema) Text() string { return s.text }

func (s *schema) Canonical() []byte {
	if own := s.sources[len(s.sources)-1]; own.surrogates == "" {
		return []byte(own.canonical)
	}
	return []byte(s.text)
}

func (s *schema) surrogates() (all []byte) {
	for _, source := range s.sources {
		all = append(all, source.surrogates...)
	}
	return all
}

func (s *schema) identical(other *schema) bool {
	return slices.EqualFunc(s.sources, other.sources, func(a, b source) bool {
		return a.name == b.name && a.canonical == b.canonical
	})
}
