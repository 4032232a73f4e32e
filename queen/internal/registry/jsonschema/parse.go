package jsonschema

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unique"

	"queenmq/queen/internal/registry/format"
)

// expandedBytesMax limits the text that parsing produces. A long $id is repeated in each URI that is relative
// to it, and a $ref into an enum has the same text parsed again.
const expandedBytesMax = 8 * format.BytesMax

var errExpansion = format.Limitf("resolving its $id and $ref keywords takes more than %d MiB; use fewer or shorter ones", expandedBytesMax>>20)

// parser builds nodes. It recurses only as deep as the JSON, because it links references afterwards.
type parser struct {
	defaultDraft   draft
	documents      []*document
	parsed         map[uintptr]parsed // by the identity of the JSON object
	links          []link
	dynamicAnchors map[string]int // how often each is defined; $recursiveAnchor has the empty name
	size           format.Size
	expandedBytes  int
	ignoredKeyword bool // a keyword was skipped that counts in schema.latest
	err            error
}

type parsed struct {
	node *node
	in   *resource
}

func identity(object map[string]any) uintptr { return reflect.ValueOf(object).Pointer() }

// place is a position in a text.
type place struct {
	parent *place
	key    string
}

func (at *place) String() string {
	var keys []string
	for ; at != nil; at = at.parent {
		keys = append(keys, fmt.Sprintf("%.100s", at.key))
	}
	slices.Reverse(keys)
	return fmt.Sprintf("%.500q", strings.Join(keys, "/"))
}

// parse returns the node of the last source, or sets p.err.
func (p *parser) parse(sources []source, accepted bool) (root *node) {
	p.parsed, p.dynamicAnchors = map[uintptr]parsed{}, map[string]int{}
	for i, s := range sources {
		root = p.node(s.value, p.addDocument(s, accepted || i < len(sources)-1), &place{key: "#"})
	}
	// Linking can parse a target below an unknown keyword, which adds links.
	for i := 0; i < len(p.links) && p.err == nil; i++ {
		p.link(p.links[i])
	}
	p.unlinkDynamic()
	return root
}

func (p *parser) expand(bytes int) bool {
	p.expandedBytes += bytes
	if p.expandedBytes > expandedBytesMax {
		p.err = cmp.Or(p.err, errExpansion)
	}
	return p.err == nil
}

func (p *parser) node(value any, in *resource, at *place) *node {
	object, isObject := value.(map[string]any)
	if known, ok := p.parsed[identity(object)]; ok {
		return known.node
	}
	n := &node{kinds: kindAny}
	p.err = cmp.Or(p.err, p.size.AddDefinitions(1))
	switch {
	case p.err != nil || value == true:
	case value == false:
		n.kinds = 0
	case isObject:
		in = p.identify(object, n, in)
		p.parsed[identity(object)] = parsed{n, in}
		_, n.hasDefault = object["default"]
		p.addRules(n, object, in, at)
	default:
		n.rules = []*rule{p.invalid("schema", shapeSchema, value, in, at)}
	}
	return n
}

func (p *parser) addRules(n *node, object map[string]any, in *resource, at *place) {
	for _, keyword := range sortedKeys(object) {
		spec, known := keywords[keyword]
		if retired := keyword == "additionalItems" && !in.hasOldTuples(); !known || retired {
			continue
		}
		var r *rule
		if spec.since <= in.draft {
			r = p.rule(keyword, object[keyword], in, &place{at, keyword})
		}
		switch {
		case spec.kinds == 0:
		case r == nil:
			p.ignoredKeyword = p.ignoredKeyword || !in.declared
		case keyword != "$ref" && in.ignoresSiblings(object) && p.defaultDraft < draft2019:
			p.ignoredKeyword = true
		case r.keyword == "type":
			n.kinds = r.kinds
		default:
			n.rules = append(n.rules, r)
		}
	}
	n.normalize(object, in.draft)
}

func (p *parser) rule(keyword string, value any, in *resource, at *place) *rule {
	r := &rule{keyword: keyword, kinds: keywords[keyword].kinds, modern: isModern(keyword, in)}
	want := shapeOf(keyword, value, in)
	valid := p.fill(r, want, value, in, at)
	if !valid {
		return p.invalid(keyword, want, value, in, at)
	}
	content := []byte(r.text)
	for _, name := range r.names {
		content = appendString(content, name)
	}
	r.content = unique.Make(string(content))
	p.expand(len(content))
	return r
}

// invalid refuses a value. If mistakes are tolerated, it returns a rule that can only be compared for equality.
func (p *parser) invalid(keyword string, want shape, value any, in *resource, at *place) *rule {
	text := canonical(value)
	if p.err == nil && !in.tolerant {
		p.err = fmt.Errorf("%s is %s, but must be %s", at, excerpt(text), want)
	}
	p.expand(len(text))
	return &rule{keyword: "an invalid " + keyword, kinds: kindAny, text: text, content: unique.Make(text), unknown: strings.Contains(text, `"$ref"`)}
}

// excerpt returns the start of a user's text, without control characters.
func excerpt(text string) string {
	short := fmt.Sprintf("%.80s", text)
	if len(short) < len(text) {
		short += "…"
	}
	return strings.Map(func(r rune) rune {
		if strconv.IsPrint(r) {
			return r
		}
		return '?'
	}, short)
}

// fill stores value in r, and reports whether it has the wanted shape.
func (p *parser) fill(r *rule, want shape, value any, in *resource, at *place) (ok bool) {
	items, isArray := value.([]any)
	switch want {
	case shapeType:
		r.kinds, ok = parseType(value, in.draft)
	case shapeValue:
		r.setValues([]any{value})
		return true
	case shapeValues:
		r.setValues(items)
		return isArray
	case shapeBoolean:
		_, ok = value.(bool)
	case shapeString:
		r.text, ok = value.(string)
	case shapeNames:
		r.names, ok = parseNames(value)
	case shapeNumber, shapePositive, shapeCount:
		r.number, ok = value.(number)
		return ok && (want != shapePositive || r.number.sign > 0) && (want != shapeCount || r.number.sign >= 0 && r.number.isInteger())
	case shapeReference:
		r.text, ok = value.(string)
		p.links = append(p.links, link{r, r.text, in, at})
	case shapeSchema:
		r.nodes, ok = []*node{p.node(value, in, at)}, true
	case shapeSchemas:
		for i, item := range items {
			r.nodes = append(r.nodes, p.node(item, in, &place{at, strconv.Itoa(i)}))
		}
		// Generators write an empty array for a tuple without items.
		return len(items) > 0 || isArray && r.kinds == kindArray
	case shapeNamedSchemas, shapeDependencies:
		object, isObject := value.(map[string]any)
		r.names, ok = sortedKeys(object), isObject
		for _, name := range r.names {
			if names, isList := object[name].([]any); isList && want == shapeDependencies {
				r.nodes = append(r.nodes, &node{kinds: kindAny, rules: []*rule{p.rule("required", names, in, &place{at, name})}})
			} else {
				r.nodes = append(r.nodes, p.node(object[name], in, &place{at, name}))
			}
		}
	}
	return ok
}

func (r *rule) setValues(values []any) {
	byText := map[string]any{}
	for _, value := range values {
		byText[canonical(value)] = value
	}
	r.names = sortedKeys(byText)
	for _, text := range r.names {
		r.values = append(r.values, byText[text])
	}
}

func parseNames(value any) (names []string, ok bool) {
	items, ok := value.([]any)
	for _, item := range items {
		name, isString := item.(string)
		if !isString {
			return nil, false
		}
		names = append(names, name)
	}
	slices.Sort(names)
	return slices.Compact(names), ok
}

func parseType(value any, d draft) (all kinds, ok bool) {
	names, _ := parseNames(value)
	if name, single := value.(string); single {
		names = []string{name}
	}
	for _, name := range names {
		if typeKinds[name] == 0 {
			return 0, false
		}
		all |= typeKinds[name]
	}
	if d == draft4 && all&kindFraction == 0 {
		all &^= kindWhole
	}
	return all, all != 0
}
