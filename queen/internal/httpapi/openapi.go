package httpapi

import (
	"embed"
	"encoding/json"
	"fmt"
	"io/fs"
)

// fragments holds the parts of the OpenAPI document, one file per subject. openapi_test.go checks
// that the document, the route table and the golden exchanges agree.
//
//go:embed openapi/*.json
var fragments embed.FS

// fragment is one file of the document. Only all.json has the openapi and info fields.
type fragment struct {
	OpenAPI    string                                `json:"openapi,omitempty"`
	Info       map[string]string                     `json:"info,omitempty"`
	Tags       []json.RawMessage                     `json:"tags,omitempty"`
	Security   []json.RawMessage                     `json:"security,omitempty"`
	Paths      map[string]map[string]json.RawMessage `json:"paths"`      // path → method → operation
	Components map[string]map[string]json.RawMessage `json:"components"` // kind → name → definition
}

// document merges the fragments and the option schemas into one OpenAPI 3.1 document. An operation
// or component defined twice is an error, because one definition would silently replace the other.
func document(files fs.FS, version string) ([]byte, error) {
	all := fragment{Paths: map[string]map[string]json.RawMessage{}, Components: map[string]map[string]json.RawMessage{}}
	names, err := fs.Glob(files, "openapi/*.json")
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		text, err := fs.ReadFile(files, name)
		if err != nil {
			return nil, err
		}
		var f fragment
		if err := json.Unmarshal(text, &f); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		if f.OpenAPI != "" {
			all.OpenAPI, all.Info = f.OpenAPI, f.Info
		}
		all.Security = append(all.Security, f.Security...)
		all.Tags = append(all.Tags, f.Tags...)
		if err := merge(all.Paths, f.Paths); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		if err := merge(all.Components, f.Components); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	if err := merge(all.Components, map[string]map[string]json.RawMessage{"schemas": optionSchemas()}); err != nil {
		return nil, err
	}
	if all.Info == nil {
		return nil, fmt.Errorf("no OpenAPI fragment has an info section")
	}
	all.Info["version"] = version
	return json.Marshal(all)
}

func merge(into, from map[string]map[string]json.RawMessage) error {
	for group, members := range from {
		if into[group] == nil {
			into[group] = map[string]json.RawMessage{}
		}
		for name, v := range members {
			if _, twice := into[group][name]; twice {
				return fmt.Errorf("%s %s is defined twice", group, name)
			}
			into[group][name] = v
		}
	}
	return nil
}

// openapi serves GET /api/v1/openapi.json.
func (s *Server) openapi(*exchange) (response, error) {
	text, err := s.document()
	return ok(text), err
}
