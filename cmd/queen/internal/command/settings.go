package command

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"queenmq/queen/parse"
)

const configBytesMax = 1 << 20

// setting is one entry of a configuration file. Values stay text, so that YAML's typing cannot
// turn a password such as 007 into a number.
type setting struct {
	name   string // of the flag
	line   int
	values []string
	list   bool

	declared Declarations // of the sections topics and queues
}

// readSettings reads a YAML mapping from flag names to values.
func readSettings(path string) ([]setting, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, errors.Unwrap(err) // the caller names the file
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(parse.Text(f), configBytesMax+1))
	switch {
	case err != nil:
		return nil, err
	case len(text) > configBytesMax:
		return nil, fmt.Errorf("exceeds %d bytes", configBytesMax)
	case !utf8.Valid(text):
		return nil, errors.New("is not UTF-8; save it as UTF-8")
	}
	var settings []setting
	lines := map[string]int{}
	for decoder := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var document yaml.Node
		if err := decoder.Decode(&document); errors.Is(err, io.EOF) {
			return settings, nil
		} else if err != nil {
			return nil, explainSyntax(text, err)
		}
		root := document.Content[0]
		if root.Kind != yaml.MappingNode && root.Tag != "!!null" {
			return nil, fmt.Errorf(`line %d: must be YAML of the form "name: value", with a space after the colon`, root.Line)
		}
		for i := 0; i < len(root.Content); i += 2 {
			s, err := newSetting(root.Content[i], root.Content[i+1])
			if first, seen := lines[s.name]; seen {
				err = fmt.Errorf("is already set on line %d", first)
			}
			if err != nil {
				return nil, fmt.Errorf("line %d: %s %w", s.line, s.name, err)
			}
			settings, lines[s.name] = append(settings, s), s.line
		}
	}
}

// syntaxMistakes are the causes that the parser does not name. It calls a tab "a character that cannot start any token".
var syntaxMistakes = []struct {
	pattern *regexp.Regexp
	problem string
}{
	{regexp.MustCompile(`(?m)^[ -]*\t`), "is indented with a tab, which YAML does not allow; use spaces"},
	{regexp.MustCompile(`(?m)(^[ -]*|:)\x{a0}`), "has a no-break space, as from a web page; use an ordinary space"},
	{regexp.MustCompile("(?m)^```"), "is a Markdown code fence; remove it"},
}

// explainSyntax adds the likely cause to an error of the parser.
func explainSyntax(text []byte, err error) error {
	for _, mistake := range syntaxMistakes {
		if at := mistake.pattern.FindIndex(text); at != nil {
			return fmt.Errorf("line %d %s (%w)", 1+bytes.Count(text[:at[0]], []byte("\n")), mistake.problem, err)
		}
	}
	return fmt.Errorf(`%w; write "name: value" with an ordinary space, and quote values that contain special characters`, err)
}

func newSetting(key, value *yaml.Node) (_ setting, err error) {
	if value.Alias != nil {
		value = value.Alias
	}
	name := strings.TrimPrefix(strings.ReplaceAll(strings.ToLower(key.Value), "_", "-"), "queen-")
	s := setting{name: name, line: key.Line, list: value.Kind == yaml.SequenceNode}
	if isSection(name) {
		s.declared, err = readSection(value)
		return s, err
	}
	items := []*yaml.Node{value}
	if s.list {
		items = value.Content
	}
	for _, item := range items {
		if item.Alias != nil {
			item = item.Alias
		}
		switch {
		case item.Kind != yaml.ScalarNode:
			return s, errors.New("must be a value or a list of values; the file has no sections besides topics and queues")
		case item.Value == "" || item.Tag == "!!null":
			return s, errors.New("is empty: give it a value, or omit it")
		}
		s.values = append(s.values, item.Value)
	}
	return s, nil
}
