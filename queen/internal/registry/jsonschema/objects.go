package jsonschema

import "slices"

const useLenient = `set "compatibilityPolicy" to "LENIENT" in the subject's config if records have only the properties that their schema names`

func (c *comparison) coversProperties(w values, want *rule) (found problems) {
	for i := 0; i < len(want.names) && !found.full() && c.spend(1); i++ {
		k := named(want.names[i])
		have := c.property(w, k)
		inner := c.coversPart(have, want.nodes[i])
		if inner != nil && !c.check.Lenient && !slices.ContainsFunc(w.nodes, func(n *node) bool { return c.mayName(n, k) }) {
			inner = c.problem("only "+c.reader+" describes the property, and "+c.writer+" allows any value for it, because its object is open",
				useLenient+", or allow any value for the property", "keep the property, or "+useLenient)
		}
		found = c.join(found, c.belowKey(k, inner))
	}
	return found
}

func (c *comparison) coversPatterns(w values, want *rule) (found problems) {
	for i := 0; i < len(want.names) && c.spend(1); i++ {
		for _, k := range c.keys(w, key{matches: want.names[i : i+1]}) {
			if !k.named || c.match(want.names[i], k.name) != no {
				found = c.join(found, c.belowKey(k, c.coversPart(c.property(w, k), want.nodes[i])))
			}
		}
	}
	if found != nil && !slices.ContainsFunc(w.rules(want.keyword), func(r *rule) bool { return sameValue(r, want) }) {
		return c.unjudged(want.keyword)
	}
	return found
}

// coversAdditional judges additionalProperties or unevaluatedProperties, for all properties that are not certainly exempt.
func (c *comparison) coversAdditional(w values, r *node, want *rule) (found problems) {
	if c.check.Lenient && !c.exact && want.nodes[0].kinds == 0 {
		return nil
	}
	listing, unevaluated := values{nodes: []*node{r}}, want.keyword == "unevaluatedProperties"
	if unevaluated {
		listing = c.with(values{}, r)
	}
	for _, k := range c.keys(w, key{misses: listing.rules("patternProperties")}) {
		if found.full() || !c.spend(len(listing.nodes)) {
			break
		}
		if k.named && slices.ContainsFunc(listing.nodes, func(n *node) bool {
			nodes, _ := c.listed(n, named(k.name))
			return nodes != nil
		}) {
			continue
		}
		inner := c.coversPart(c.property(w, k), want.nodes[0])
		if inner != nil {
			found = c.join(found, c.belowKey(k, c.explainAdditional(r, want, k, inner)))
		}
	}
	return found
}

// explainAdditional replaces the problems of an additional property's value, if there is a plainer cause.
func (c *comparison) explainAdditional(r *node, want *rule, k key, inner problems) problems {
	_, mayMatch := c.listed(r, key{name: k.name, named: k.named})
	switch {
	case want.keyword == "unevaluatedProperties" && c.mayEvaluate(r, k):
		return c.unjudged("an object with unevaluatedProperties")
	case mayMatch && (k.named || k.matches != nil):
		return c.unjudged("an object with patternProperties")
	case want.nodes[0].kinds != 0:
		return inner
	case k.named:
		return c.problem("only "+c.writer+" has the property, and "+c.reader+" has "+want.keyword+" false",
			"keep the property as an optional one, or allow additional properties",
			`remove the property, set the subject's compatibility to BACKWARD and upgrade the consumers first, or set "compatibilityPolicy" to "LENIENT" if they ignore unknown properties`)
	}
	return c.notAllowed("additional properties")
}

func (c *comparison) coversRequired(w values, r *node, want *rule) (found problems) {
	have := w.rules("required")
	for _, name := range want.names {
		if found.full() || !c.spend(textSteps(len(name))*(1+len(have))) {
			break
		}
		if k := named(name); !slices.ContainsFunc(have, k.in) && !c.fillsIn(r, name) {
			found = c.join(found, c.belowKey(k, c.problem("only "+c.reader+" requires the property",
				`remove it from "required", or give it a default`, `keep the property, and list it in "required"`)))
		}
	}
	return found
}

// fillsIn reports whether the reader has a default for a missing property.
func (c *comparison) fillsIn(r *node, name string) bool {
	i, listed := r.rule("properties").find(name)
	return listed && !c.exact && slices.ContainsFunc(c.with(values{}, r.children("properties")[i]).nodes, func(n *node) bool { return n.hasDefault })
}

func (c *comparison) coversDependencies(w values, want *rule) (found problems) {
	have := w.rules("dependencies", "dependentRequired", "dependentSchemas")
	for i, name := range want.names {
		if !c.spend(len(have)) {
			break
		}
		if c.valuesOf(c.property(w, named(name))).kinds == 0 {
			continue
		}
		present := w
		for _, r := range have {
			if j, listed := r.find(name); listed && (!r.modern || want.modern) {
				present = c.with(present, r.nodes[j])
			}
		}
		found = c.join(found, c.covers(present, want.nodes[i]))
	}
	if found != nil {
		return c.join(c.unjudged(want.keyword), found)
	}
	return nil
}

// impliesNames reports whether the name of each property of w is valid for r.
func (c *comparison) impliesNames(w values, r *node) bool {
	names := c.valuesOf(c.partOf(w, func(n *node) []*node { return n.children("propertyNames") }))
	names.kinds &= kindString
	return c.covers(names, r) == nil || slices.ContainsFunc(w.nodes, func(n *node) bool {
		return n.isClosed() && !slices.ContainsFunc(n.names("properties"), func(name string) bool {
			names.literal, names.literalText = name, canonical(name)
			return c.covers(names, r) != nil
		})
	})
}
