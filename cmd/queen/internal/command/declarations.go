package command

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Declarations holds the settings of topics or queues, by name.
type Declarations = map[string]map[string]any

// Declarer is implemented by the command that reads the sections topics and queues of the configuration file.
type Declarer interface {
	Declare(topics, queues Declarations)
}

func isSection(name string) bool { return name == "topics" || name == "queues" }

// readSection reads a mapping from names to mappings of settings.
func readSection(section *yaml.Node) (Declarations, error) {
	var queues map[string]yaml.Node
	if err := decodeMapping(section, &queues, `must have an indented "NAME:" for each, with its settings below, as in "orders: {partitions: 6}"`); err != nil {
		return nil, err
	}
	all := Declarations{}
	for name, queue := range queues {
		var settings map[string]yaml.Node
		if err := decodeMapping(&queue, &settings, `must have settings such as "partitions: 6" or "preset: jobs", or none`); err != nil {
			return nil, fmt.Errorf("has %.80q on line %d, which %w", name, queue.Line, err)
		}
		all[name] = map[string]any{}
		for key, node := range settings {
			s, err := newSetting(&yaml.Node{}, &node)
			if err != nil {
				return nil, fmt.Errorf("has %.80q on line %d, which %w", key, node.Line, err)
			}
			all[name][key] = s.typed()
		}
	}
	return all, nil
}

// decodeMapping also resolves aliases and merge keys, and refuses repeated keys.
func decodeMapping(node *yaml.Node, into *map[string]yaml.Node, form string) error {
	if tag := node.ShortTag(); tag != "!!map" && tag != "!!null" {
		return errors.New(form)
	}
	if err := node.Decode(into); err != nil {
		return fmt.Errorf("is invalid: %s", strings.TrimPrefix(err.Error(), "yaml: unmarshal errors:\n  "))
	}
	return nil
}

// typed returns the value as queen queue set would send it.
func (s setting) typed() any {
	if s.list {
		return append([]string{}, s.values...)
	}
	switch text := s.values[0]; {
	case strings.EqualFold(text, "true"), strings.EqualFold(text, "false"):
		return strings.EqualFold(text, "true")
	case strings.ContainsAny(text[:1], "-0123456789") && json.Valid([]byte(text)):
		return json.Number(text)
	default:
		return text
	}
}
