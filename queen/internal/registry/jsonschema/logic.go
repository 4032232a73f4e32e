package jsonschema

import "slices"

// tagDepthMax is how many levels of required properties are searched for a difference between two alternatives.
const tagDepthMax = 2

// excludedMax is how many excluded nodes are compared in full. More are only compared for equality.
const excludedMax = 8

// coversUnion looks for a branch that covers w. For oneOf, no other branch may overlap with w.
func (c *comparison) coversUnion(w values, want *rule) problems {
	branches := c.branches(w, want)
	if want.keyword == "anyOf" && slices.ContainsFunc(branches, func(i int) bool { return c.hasSame(w.nodes, want.nodes[i]) }) {
		return nil
	}
	var ofKind, overlapping []*node
	for _, i := range branches {
		if !c.spend(1) {
			break
		}
		if r := want.nodes[i]; c.with(w, r).kinds != 0 {
			ofKind = append(ofKind, r)
			if !c.rejectedBranch(w, i, r) && !c.disjoint(w, r) {
				overlapping = append(overlapping, r)
			}
		}
	}
	switch {
	case len(ofKind) == 0:
		return c.notAllowed(w.typeName())
	case len(ofKind) == 1:
		return c.covers(w, ofKind[0])
	case len(overlapping) == 1:
		return c.covers(w, overlapping[0])
	case len(overlapping) == 0 && w.literalText != "":
		return c.notAllowed("the value " + excerpt(w.literalText))
	case len(overlapping) == 0:
		if found := c.closest(w, ofKind); found != nil {
			return c.join(c.notAllowed("an alternative of "+want.keyword), found)
		}
		return nil // a branch fits once the reader has filled in or dropped properties
	}
	if found := c.closest(w, overlapping); found != nil {
		return c.join(found, c.unjudged(want.keyword))
	}
	if want.keyword == "oneOf" {
		return c.problem("the change of oneOf cannot be judged, because a value may match several alternatives of "+c.reader,
			"use anyOf, or give each alternative a required property with its own const"+orSkip, "undo the change"+orSkip)
	}
	return nil
}

// closest returns the problems of the branch that has the fewest.
func (c *comparison) closest(w values, branches []*node) problems {
	fewest := c.covers(w, branches[0])
	for i := 1; i < len(branches) && fewest != nil; i++ {
		if found := c.covers(w, branches[i]); len(found) < len(fewest) {
			fewest = found
		}
	}
	return fewest
}

// rejectedBranch is a shortcut for disjoint in a long oneOf: r is an unchanged branch that the writer did not take.
func (c *comparison) rejectedBranch(w values, i int, r *node) bool {
	return slices.ContainsFunc(w.choices, func(taken choice) bool {
		return taken.rejects(i) && c.same(taken.union.nodes[i], r)
	})
}

func (taken choice) rejects(i int) bool {
	return taken.union.keyword == "oneOf" && i != taken.index && i < len(taken.union.nodes)
}

// coversCondition judges then or else, for the values that it applies to.
func (c *comparison) coversCondition(w values, condition *node, want *rule) problems {
	for _, n := range w.nodes {
		if c.hasSame(n.children("if"), condition) {
			w = c.with(w, n.children(want.keyword)...)
		}
	}
	if want.keyword == "then" {
		w = c.with(w, condition)
	} else {
		w.excluded = append(slices.Clip(w.excluded), condition)
	}
	if found := c.covers(w, want.nodes[0]); found != nil && !c.isEmpty(w, tagDepthMax) {
		return c.join(c.unjudged("if and "+want.keyword), found)
	}
	return nil
}

// disjoint reports whether no value of w can be valid for r.
func (c *comparison) disjoint(w values, r *node) bool { return c.isEmpty(c.with(w, r), tagDepthMax) }

// isEmpty reports whether w is known to have no value. It searches that many levels of required properties.
func (c *comparison) isEmpty(w values, levels int) bool {
	defer c.leave()
	if !c.enter(w) || w.kinds == 0 {
		return true
	}
	if cases := c.split(w); cases != nil {
		for one := range cases {
			if !c.isEmpty(one, levels) {
				return false
			}
		}
		return true
	}
	if w.literalText != "" && slices.ContainsFunc(w.rules("const", "enum"), func(r *rule) bool { return !r.has(w.literalText) }) {
		return true
	}
	return w.boundsConflict() || w.kinds == kindObject && levels > 0 && c.lacksRequired(w, levels-1) || c.isExcluded(w)
}

// lacksRequired reports whether a required property of w can have no value.
func (c *comparison) lacksRequired(w values, levels int) bool {
	lacks := func(name string) bool { return c.isEmpty(c.valuesOf(c.property(w, named(name))), levels) }
	for _, required := range w.rules("required") {
		if required.has(c.tag) && lacks(c.tag) {
			return true
		}
		if i := slices.IndexFunc(required.names, lacks); i >= 0 {
			c.tag = required.names[i]
			return true
		}
	}
	return false
}

// isExcluded reports whether all of w is valid for a node that must not hold.
func (c *comparison) isExcluded(w values) bool {
	excluded := slices.Clip(w.excluded)
	for _, taken := range w.choices {
		for _, i := range c.branches(w, taken.union) {
			if n := taken.union.nodes[i]; c.spend(1) && taken.rejects(i) && n.kinds&w.kinds != 0 {
				excluded = append(excluded, n)
			}
		}
	}
	w.excluded, w.choices = nil, nil
	defer func(before bool) { c.exact = before }(c.exact)
	c.exact = true
	return slices.ContainsFunc(excluded, func(n *node) bool { return c.hasSame(w.nodes, n) }) ||
		len(excluded) <= excludedMax && slices.ContainsFunc(excluded, func(n *node) bool { return c.covers(w, n) == nil })
}
