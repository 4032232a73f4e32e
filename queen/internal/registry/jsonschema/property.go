package jsonschema

import "slices"

// key is what is known about the name of a property. A key that is not named stands for names that
// the writer does not list.
type key struct {
	name    string
	named   bool
	matches []string // patterns that are assumed to match
	misses  []*rule  // patternProperties of which no pattern is assumed to match
}

func named(name string) key { return key{name: name, named: true} }

func (k key) in(r *rule) bool { return k.named && r.has(k.name) }

func (c *comparison) matchKey(pattern string, k key) answer {
	switch {
	case !c.spend(textSteps(len(pattern)) * (1 + len(k.misses))):
	case slices.Contains(k.matches, pattern):
		return yes
	case slices.ContainsFunc(k.misses, func(r *rule) bool { return r.has(pattern) }):
		return no
	case k.named:
		return c.match(pattern, k.name)
	}
	return maybe
}

// absent is the part for a property that the data does not have.
var absent = part{nodes: []*node{{}}}

// property returns the values that a property of w can have.
func (c *comparison) property(w values, k key) part {
	if !c.spend(textSteps(len(k.name))*(1+len(w.nodes)+len(w.naming))) ||
		w.naming != nil && !slices.ContainsFunc(w.naming, func(n *node) bool { return c.mayName(n, k) }) {
		return absent
	}
	return c.partOf(w, func(n *node) []*node {
		if nodes, listed := c.listed(n, k); listed {
			return nodes
		}
		if rest := n.children("unevaluatedProperties"); rest != nil && !c.mayEvaluate(n, k) {
			return rest
		}
		return n.children("additionalProperties")
	})
}

// listed returns the subschemas in properties and patternProperties that certainly apply to k, and whether any may.
func (c *comparison) listed(n *node, k key) (nodes []*node, possible bool) {
	if i, found := n.rule("properties").find(k.name); found && k.named {
		nodes, possible = append(nodes, n.children("properties")[i]), true
	}
	for i, pattern := range n.names("patternProperties") {
		matches := c.matchKey(pattern, k)
		if matches == yes {
			nodes = append(nodes, n.children("patternProperties")[i])
		}
		possible = possible || matches != no
	}
	return nodes, possible
}

// mayEvaluate reports whether k can be exempt from the unevaluatedProperties of parent.
func (c *comparison) mayEvaluate(parent *node, k key) bool {
	return slices.ContainsFunc(c.reach(nil, []*node{parent}, (*rule).inPlace), func(n *node) bool {
		_, listed := c.listed(n, k)
		return listed || n.rule("additionalProperties") != nil || slices.ContainsFunc(n.rules, (*rule).isOpaque) ||
			n != parent && n.rule("unevaluatedProperties") != nil
	})
}

// mayName reports whether n expects a property: by its name, by a pattern, or as an entry of a map.
func (c *comparison) mayName(n *node, k key) bool {
	_, listed := c.listed(n, k)
	return listed || slices.ContainsFunc(n.rules, func(r *rule) bool {
		switch r.keyword {
		case "required":
			return k.in(r)
		case "additionalProperties", "unevaluatedProperties", "propertyNames":
			return r.nodes[0].kinds != 0 && !r.nodes[0].allowsAll()
		}
		return r.isOpaque()
	})
}

// keys divides all properties of w that fit the assumptions of base: by name, by pattern, and the rest.
func (c *comparison) keys(w values, base key) (keys []key) {
	follow := w.mayHold
	if w.rules("unevaluatedProperties") != nil { // the other branches of an anyOf can evaluate a property too
		follow = (*rule).inPlace
	}
	all := values{nodes: c.reach(nil, w.nodes, follow)}
	for _, name := range c.namesIn(all.rules("properties", "required")) {
		keys = append(keys, key{name, true, base.matches, base.misses})
	}
	patterns := w.rules("patternProperties")
	if slices.ContainsFunc(patterns, func(r *rule) bool { return slices.ContainsFunc(base.matches, r.has) }) {
		return append(keys, base)
	}
	for _, pattern := range c.namesIn(patterns) {
		if c.matchKey(pattern, base) != no {
			keys = append(keys, key{matches: append([]string{pattern}, base.matches...), misses: base.misses})
		}
	}
	return append(keys, key{matches: base.matches, misses: append(patterns, base.misses...)})
}

func (c *comparison) namesIn(rules []*rule) (names []string) {
	for _, r := range rules {
		if c.spend(6*len(r.names) + textSteps(len(r.content.Value()))) {
			names = append(names, r.names...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// isClosed reports whether n allows only the names in properties.
func (n *node) isClosed() bool {
	rest := n.children("additionalProperties")
	return rest != nil && rest[0].kinds == 0 && n.rule("patternProperties") == nil
}
