package jsonschema

import (
	"iter"
	"slices"
)

// values is a set of JSON values that includes those of the writer in one case. Copies share their slices,
// which are therefore never changed in place.
type values struct {
	kinds    kinds
	nodes    []*node  // each holds, and the targets of their allOf and $ref are listed too
	unions   []*rule  // the anyOf and oneOf that are not split yet
	choices  []choice // the unions that are split
	excluded []*node  // none holds

	literalText string // set if the only value is literal
	literal     any

	lenient bool
	naming  []*node // if lenient, the writer's nodes that can name a property
}

// choice is the branch of a union that holds.
type choice struct {
	union *rule
	index int
}

// part is a property or an item, with the writer's nodes that hold for it.
type part struct {
	nodes   []*node
	lenient bool
}

func (c *comparison) valuesOf(p part) values {
	return c.with(values{kinds: kindAny, lenient: p.lenient}, p.nodes...)
}

// partOf returns the part whose subschemas pick finds in a node.
func (c *comparison) partOf(w values, pick func(*node) []*node) part {
	p := part{lenient: w.naming != nil}
	c.spend(1 + len(w.nodes) + len(w.naming)*(1+len(w.nodes)/64))
	for _, n := range w.nodes {
		p.nodes = append(p.nodes, pick(n)...)
	}
	// A node that only may hold is left out, and with it the properties that it names within the part.
	p.lenient = p.lenient && !slices.ContainsFunc(w.naming, func(n *node) bool {
		return !slices.Contains(w.nodes, n) && len(pick(n)) > 0
	})
	return p
}

// reach appends more to nodes, and then the subschemas of the rules to follow. It lists each node once.
func (c *comparison) reach(nodes, more []*node, follow func(*rule) bool) []*node {
	nodes = slices.Clip(nodes)
	add := func(more []*node) {
		for _, n := range more {
			if !c.spend(1 + len(nodes)/64) {
				return
			}
			if !slices.Contains(nodes, n) {
				nodes = append(nodes, n)
			}
		}
	}
	next := len(nodes)
	add(more)
	for ; next < len(nodes); next++ {
		for _, r := range nodes[next].rules {
			if follow(r) {
				add(r.nodes)
			}
		}
	}
	return nodes
}

// with returns the values of w that are also valid for the nodes.
func (c *comparison) with(w values, nodes ...*node) values {
	known := len(w.nodes)
	c.spend(1 + known)
	w.nodes = c.reach(w.nodes, nodes, (*rule).isConjunction)
	w.unions, w.excluded = slices.Clip(w.unions), slices.Clip(w.excluded)
	for _, n := range w.nodes[known:] {
		w.kinds &= n.kinds
		for _, r := range n.rules {
			switch r.keyword {
			case "anyOf", "oneOf":
				w.unions = append(w.unions, r)
			case "not":
				w.excluded = append(w.excluded, r.nodes...)
			}
		}
	}
	return w
}

// withNames sets w.naming, before any node of the reader is added to w.
func (c *comparison) withNames(w values) values {
	if w.lenient && w.naming == nil && w.literalText == "" {
		w.naming = c.reach([]*node{}, w.nodes, w.mayHold)
	}
	return w
}

// mayHold reports whether the subschemas of a rule can describe w. Of a union that is split, w.nodes has the chosen branch.
func (w values) mayHold(r *rule) bool {
	return r.inPlace() && !slices.ContainsFunc(w.choices, func(taken choice) bool { return taken.union == r })
}

func (w values) rules(keywords ...string) (found []*rule) {
	for _, n := range w.nodes {
		for _, r := range n.rules {
			if slices.Contains(keywords, r.keyword) {
				found = append(found, r)
			}
		}
	}
	return found
}

// split divides w by a union, an enum or its kinds. It returns nil if none of these is left.
func (c *comparison) split(w values) iter.Seq[values] {
	if len(w.unions) > 0 {
		union := w.unions[0]
		return c.cases(w, len(union.nodes), func(w values, i int) values {
			w.unions, w.choices = w.unions[1:], append(slices.Clip(w.choices), choice{union, i})
			return c.with(w, union.nodes[i])
		})
	}
	if enum := w.enum(); enum != nil {
		return c.cases(w, len(enum.names), func(w values, i int) values {
			w.literalText, w.literal = enum.names[i], enum.values[i]
			w.kinds &= kindsOf(w.literal)
			return w
		})
	}
	if rest := w.kinds & (w.kinds - 1); rest != 0 {
		return c.cases(w, 8, func(w values, i int) values {
			w.kinds &= 1 << i
			return w
		})
	}
	return nil
}

func (c *comparison) cases(w values, count int, narrow func(values, int) values) iter.Seq[values] {
	c.spend(4)
	return func(yield func(values) bool) {
		for i := 0; i < count && c.spend(1); i++ {
			if one := narrow(w, i); one.kinds != 0 && !yield(one) {
				return
			}
		}
	}
}

// enum returns a list of all values of w, or nil.
func (w values) enum() *rule {
	if w.literalText != "" {
		return nil
	}
	switch enums := w.rules("const", "enum"); {
	case len(enums) > 0:
		return enums[0]
	case w.kinds == kindNull || w.kinds == kindBoolean:
		return constants
	}
	return nil
}

var constants = &rule{names: []string{"false", "null", "true"}, values: []any{false, nil, true}}

func kindsOf(value any) kinds {
	switch v := value.(type) {
	case bool:
		return kindBoolean
	case number:
		if v.isInteger() {
			return kindInteger | kindWhole
		}
		return kindFraction
	case string:
		return kindString
	case []any:
		return kindArray
	case map[string]any:
		return kindObject
	}
	return kindNull
}
