package jsonschema

import (
	"encoding/json"
	"flag"
	"math/rand/v2"
	"strings"

	oracle "github.com/santhosh-tekuri/jsonschema/v6"
)

var (
	soundChanges = flag.Int("sound.changes", 4000, "the number of generated changes")
	soundSeed    = flag.Uint64("sound.seed", 1, "the seed of the generated changes")
)

type object = map[string]any

// generator draws schemas and values from few names and numbers, so that they often meet.
type generator struct {
	*rand.Rand
	theme []string
	sites []site
}

// site is a subschema that can be changed. Only a nested one may refer back, so that validation ends.
type site struct {
	schema object
	nested bool
}

var themes = []string{
	"type minimum maximum exclusiveMinimum exclusiveMaximum multipleOf enum const",
	"type minLength maxLength pattern format enum",
	"properties properties required additionalProperties patternProperties type",
	"properties required additionalProperties propertyNames minProperties maxProperties dependencies dependentSchemas dependentRequired pattern",
	"properties properties unevaluatedProperties unevaluatedProperties patternProperties additionalProperties allOf anyOf",
	"items tuple additionalItems minItems maxItems uniqueItems unevaluatedItems contains",
	"tuple tuple items additionalItems",
	"properties patternProperties additionalProperties",
	"contains contains minContains maxContains",
	"oneOf oneOf anyOf properties required const type",
	"if if then else type",
	"properties properties items $ref $ref anyOf type",
}

func pick[T any](g *generator, from ...T) T { return from[g.IntN(len(from))] }

func (g *generator) name() string { return pick(g, "a", "b", "ab") }

func (g *generator) value(depth int) any {
	switch kind := g.IntN(5); {
	case depth > 0 && kind == 0:
		items := []any{}
		for range g.IntN(4) {
			items = append(items, g.value(depth-1))
		}
		return items
	case depth > 0 && kind < 3:
		properties := object{}
		for range g.IntN(4) {
			properties[pick(g, "a", "b", "ab", "c", "ac")] = g.value(depth - 1)
		}
		return properties
	}
	return pick[any](g, nil, true, false, -1, 0, 0.5, 1, 1.5, 2, 3, "", "a", "b", "ab", "é", "2020-01-01")
}

func (g *generator) schema(d draft, depth int, nested bool) any {
	if d > draft4 && g.IntN(7) == 0 {
		return g.IntN(3) == 0
	}
	s := site{object{}, nested}
	g.sites = append(g.sites, s)
	for range 1 + g.IntN(2*max(depth, 0)+1) {
		g.set(s, g.keyword(depth), d, depth)
	}
	return s.schema
}

func (g *generator) keyword(depth int) string {
	switch {
	case depth < 0 || depth == 0 && g.IntN(2) == 0:
		return pick(g, "type", "type", "enum")
	case g.IntN(5) == 0:
		return pick(g, "allOf", "anyOf", "oneOf", "not", "$ref")
	}
	return pick(g, g.theme...)
}

func (g *generator) set(s site, keyword string, d draft, depth int) {
	sub := func() any {
		return g.schema(d, depth-1, s.nested || keywords[keyword].kinds != kindAny && keywords[keyword].shape != shapeDependencies)
	}
	var value any
	switch shape := shapeOf(keyword, nil, &resource{draft: d}); {
	case keyword == "tuple" && d == draft2020:
		value, keyword = []any{sub(), sub()}[g.IntN(2):], "prefixItems"
	case keyword == "tuple":
		value, keyword = []any{sub(), sub()}[g.IntN(2):], "items"
	case keyword == "$ref" && s.nested:
		value = pick(g, "#", "#/definitions/x", "#/definitions/y")
	case keyword == "$ref":
		value = "#/definitions/y"
	case keyword == "format":
		value = pick(g, "date", "email")
	case keyword == "pattern":
		value = pick(g, "^a", "b$", "^.$")
	case keyword == "patternProperties":
		value = object{pick(g, "^a", "b$", "(?i)A"): sub()}
	case keyword == "dependentRequired":
		value = object{g.name(): []any{g.name()}}
	case shape == shapeType:
		value = []any{pick(g, "null", "boolean", "object"), pick(g, "integer", "number", "string", "array", "object")}[g.IntN(2):]
	case shape == shapeValue:
		value = g.value(g.IntN(2))
	case shape == shapeValues:
		value = []any{g.value(1), g.value(0)}
	case shape == shapeBoolean:
		value = g.IntN(2) == 0
	case shape == shapeNames:
		value = []any{"c", g.name()}[min(g.IntN(4), 1):]
	case shape == shapeCount:
		value = g.IntN(3)
	case shape == shapeNumber || shape == shapePositive:
		value = pick(g, 0.5, 1, 2)
	case shape == shapeSchema:
		value = sub()
	case shape == shapeSchemas:
		old, _ := s.schema[keyword].([]any)
		value = append([]any{sub(), sub()}[min(len(old), 1):], old...)
	default:
		value = object{g.name(): sub(), g.name(): sub()}
	}
	s.schema[keyword] = value
}

var draftURIs = []string{
	"http://json-schema.org/draft-04/schema#", "http://json-schema.org/draft-06/schema#", "http://json-schema.org/draft-07/schema#",
	"https://json-schema.org/draft/2019-09/schema", "https://json-schema.org/draft/2020-12/schema",
}

// change returns a schema before and after a few edits.
func (g *generator) change() (before, after string) {
	d := pick(g, draft4, draft6, draft7, draft2019, draft2020, draft2020)
	g.theme, g.sites = strings.Fields(pick(g, themes...)), nil
	root := object{"$schema": draftURIs[d], "definitions": object{"x": g.schema(d, 1, false), "y": g.schema(d, -1, false)}}
	g.sites = g.sites[:max(len(g.sites)-1, 0)] // y gets no $ref, because any subschema may refer to it.
	top := site{schema: root}
	g.sites = append(g.sites, top)
	for range 1 + g.IntN(4) {
		g.set(top, g.keyword(2), d, 1+g.IntN(2))
	}
	before = encode(root)
	for range 1 + g.IntN(2) {
		s := pick(g, top, pick(g, g.sites...), pick(g, g.sites...))
		keyword := pick(g, append(sortedKeys(s.schema), "definitions")...)
		switch {
		case keyword == "$schema":
			root[keyword] = pick(g, draftURIs...)
		case keyword == "definitions":
			g.set(s, g.keyword(1), d, 1)
		case g.IntN(3) == 0:
			delete(s.schema, keyword)
		default:
			g.set(s, keyword, d, 1)
		}
	}
	return before, encode(root)
}

func encode(value any) string {
	text, _ := json.Marshal(value)
	return string(text)
}

// removeSiblings removes the keywords beside a $ref. The drafts up to 7 ignore them, but the oracle applies a few, such as const.
func removeSiblings(value any) {
	items, _ := value.([]any)
	for _, item := range items {
		removeSiblings(item)
	}
	members, _ := value.(object)
	for name, member := range members {
		removeSiblings(member)
		if members["$ref"] != nil && name != "$ref" && keywords[name].kinds != 0 {
			delete(members, name)
		}
	}
}

// validity returns the oracle's verdict on each value, or nil if it refuses the schema.
func validity(text string, values []any) (valid []bool) {
	compiler := oracle.NewCompiler()
	compiler.UseLoader(oracle.SchemeURLLoader{})
	document, err := oracle.UnmarshalJSON(strings.NewReader(text))
	if strings.Contains(text, "/draft-0") && strings.Contains(text, "$ref") {
		if compiler.AddResource("test:///whole", document) != nil {
			return nil
		}
		if _, err := compiler.Compile("test:///whole"); err != nil {
			return nil // The mistake may be in a sibling.
		}
		removeSiblings(document)
	}
	if err != nil || compiler.AddResource("test:///schema", document) != nil {
		return nil
	}
	compiled, err := compiler.Compile("test:///schema")
	if err != nil {
		return nil
	}
	for _, value := range values {
		valid = append(valid, compiled.Validate(value) == nil)
	}
	return valid
}
