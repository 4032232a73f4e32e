package jsonschema

import (
	"slices"

	"queenmq/queen/internal/registry/format"
)

// pairsMax limits the memory of same. Two cycles of different lengths pair each node of one with each of the other.
const pairsMax = 2 * format.DefinitionsMax

type pair struct{ a, b *node }

func (c *comparison) hasSame(nodes []*node, r *node) bool {
	return slices.ContainsFunc(nodes, func(n *node) bool { return c.same(n, r) })
}

// same reports whether two nodes and all that they refer to have equal rules. It does not recurse, so an
// unchanged part may be of any depth.
func (c *comparison) same(a, b *node) bool {
	type visit struct {
		pair
		parent int
	}
	if len(c.unchanged) > pairsMax {
		clear(c.unchanged)
	}
	queue := make([]visit, 0, 8)
	// add queues a pair, and assumes that it is equal. It reports false if the pair is known to differ.
	add := func(a, b *node, parent int) bool {
		p := pair{a.target(), b.target()}
		if !c.spend(1) || p.a.kinds != p.b.kinds || len(p.a.rules) != len(p.b.rules) {
			return false
		}
		equal, known := c.unchanged[p]
		if !known && c.spend(3) {
			set(&c.unchanged, p, true)
			queue = append(queue, visit{p, parent})
		}
		return equal || !known
	}
	equal, last := add(a, b, -1), -1
	for equal && last+1 < len(queue) {
		if len(queue) > pairsMax {
			c.spend(format.StepsMax)
			return false
		}
		last++
		equal = slices.EqualFunc(queue[last].a.rules, queue[last].b.rules, func(x, y *rule) bool {
			return sameValue(x, y) && slices.EqualFunc(x.nodes, y.nodes, func(a, b *node) bool { return add(a, b, last) })
		})
	}
	if !equal {
		for _, v := range queue {
			delete(c.unchanged, v.pair)
		}
		for ; last >= 0; last = queue[last].parent {
			c.unchanged[queue[last].pair] = false
		}
	}
	return equal
}

// target skips a node that only refers to another, so that moving a part to $defs is no change.
func (n *node) target() *node {
	if n.kinds == kindAny && len(n.rules) == 1 && n.rules[0].isConjunction() && len(n.rules[0].nodes) == 1 {
		return n.rules[0].nodes[0]
	}
	return n
}

// sameRule is same for one keyword. x may be nil.
func (c *comparison) sameRule(x, y *rule) bool {
	equal, known := c.longRules[[2]*rule{x, y}]
	if known {
		return equal
	}
	equal = x != nil && sameValue(x, y) && slices.EqualFunc(x.nodes, y.nodes, c.same)
	if len(y.nodes) > shortUnionMax && x != nil && c.spend(8) {
		set(&c.longRules, [2]*rule{x, y}, equal)
	}
	return equal
}

// sameValue compares two rules without their subschemas.
func sameValue(x, y *rule) bool {
	return x.keyword == y.keyword && x.modern == y.modern && !x.unknown && !y.unknown && x.number == y.number && x.content == y.content
}
