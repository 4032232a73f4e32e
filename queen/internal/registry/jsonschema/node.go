package jsonschema

import (
	"slices"
	"unique"
)

// kinds is a set of disjoint classes of JSON values.
type kinds uint8

const (
	kindNull kinds = 1 << iota
	kindBoolean
	kindInteger
	kindWhole // a number such as 1.0, which is an integer except in draft 4
	kindFraction
	kindString
	kindArray
	kindObject

	kindNumber = kindInteger | kindWhole | kindFraction
	kindAny    = ^kinds(0)
)

var typeKinds = map[string]kinds{
	"null": kindNull, "boolean": kindBoolean, "integer": kindInteger | kindWhole, "number": kindNumber,
	"string": kindString, "array": kindArray, "object": kindObject,
}

// node is a schema or subschema in the keywords of 2020-12, without annotations other than the presence of a default.
type node struct {
	kinds kinds   // empty for the schema false
	rules []*rule // sorted by keyword

	hasDefault bool
}

// rule is a keyword with its value. The keyword's shape decides which fields are set.
type rule struct {
	keyword string
	kinds   kinds // values of other kinds always pass
	text    string
	number  number
	names   []string // sorted property names, patterns, or canonical enum values
	values  []any    // the enum value for each name
	nodes   []*node  // the subschemas, one for each name if there are names
	// modern is set if the keyword has the later of two meanings: validators may ignore format and dependencies since 2019-09,
	// and contains affects unevaluatedItems since 2020-12.
	modern bool
	// unknown is set if the rule can mean different things although its text is unchanged.
	unknown bool
	// content is text and names, interned so that long ones are compared in one step.
	content unique.Handle[string]
}

func (n *node) rule(keyword string) *rule {
	for _, r := range n.rules {
		if r.keyword == keyword {
			return r
		}
	}
	return nil
}

func (n *node) children(keyword string) []*node {
	if r := n.rule(keyword); r != nil {
		return r.nodes
	}
	return nil
}

func (n *node) names(keyword string) []string {
	if r := n.rule(keyword); r != nil {
		return r.names
	}
	return nil
}

func (n *node) allowsAll() bool { return n.kinds == kindAny && len(n.rules) == 0 }

// find returns the index of a name. The rule may be nil.
func (r *rule) find(name string) (int, bool) {
	if r == nil {
		return 0, false
	}
	return slices.BinarySearch(r.names, name)
}

func (r *rule) has(name string) bool {
	_, found := r.find(name)
	return found
}

// isConjunction reports whether the rule only demands that all its subschemas hold.
func (r *rule) isConjunction() bool {
	return r.keyword == "allOf" || r.keyword[0] == '$' && len(r.nodes) > 0
}

// isOpaque reports whether the rule is invalid, or a reference without a target.
func (r *rule) isOpaque() bool { return r.unknown || r.kinds == kindAny && r.text != "" }

// inPlace reports whether the subschemas describe the value itself, and not its parts.
func (r *rule) inPlace() bool {
	return len(r.nodes) > 0 && (r.kinds == kindAny || keywords[r.keyword].shape == shapeDependencies)
}
