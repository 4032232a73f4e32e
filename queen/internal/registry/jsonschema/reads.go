package jsonschema

import (
	"fmt"
	"slices"

	"queenmq/queen/internal/registry/format"
)

// depthMax limits the nested comparisons. A changed object within another takes one to four.
const depthMax = 2000

// comparison is the state of one call to Reads.
type comparison struct {
	check          *format.Check
	reader, writer string // "the new schema" or "the old schema"
	depth          int
	tooDeep        bool
	// exact is set while the question is whether values are valid as they are. Otherwise the reader fills in
	// defaults, and under the lenient policy it drops the properties that a closed object does not know.
	exact bool

	results   map[question]problems
	assumed   []question // the results without problems, which may depend on a question that is still open
	unchanged map[pair]bool
	longRules map[[2]*rule]bool // the results of sameRule, which each case of a long union asks for again
	indexes   map[branchKey]branchIndex
	tag       string // the property that last told two alternatives apart, which is tried first
	patterns  map[string]pattern
}

// question is the key of a comparison between parts of a value.
type question struct {
	writers string // the addresses of the nodes
	reader  *node
	lenient bool
	exact   bool
}

func (s *schema) Reads(writer format.Schema, check *format.Check) {
	w := writer.(*schema)
	if string(s.surrogates()) != string(w.surrogates()) {
		check.Report("$", `the change cannot be judged, because escapes such as \uD800 differ`, "keep them as they were"+orSkip)
		return
	}
	if s.identical(w) {
		return
	}
	c := &comparison{check: check, reader: "the new schema", writer: "the old schema"}
	if check.Forward {
		c.reader, c.writer = c.writer, c.reader
	}
	found := c.coversPart(part{[]*node{w.root}, check.Lenient}, s.root)
	if found == nil {
		found = c.coversPart(part{[]*node{w.latest}, check.Lenient}, s.latest)
	}
	if c.tooDeep {
		found = problems{{
			Cause: fmt.Sprintf("the change cannot be judged, because it takes more than %d nested comparisons", depthMax),
			Fix:   "shorten the chain of $ref keywords, and remove any that lead only to themselves" + orSkip,
		}}
	}
	for _, p := range found {
		check.Report("$"+p.Path, p.Cause, p.Fix)
	}
}

// spend counts steps. Once it reports false, all results are meaningless, and the check cannot pass.
func (c *comparison) spend(steps int) bool { return c.check.Spend(steps) && !c.tooDeep }

// enter starts a nested comparison, and reports whether it may run. The caller defers leave in either case.
func (c *comparison) enter(w values) bool {
	c.depth++
	c.tooDeep = c.tooDeep || c.depth > depthMax
	return c.spend(len(w.nodes) + textSteps(len(w.literalText)))
}

func (c *comparison) leave() { c.depth-- }

// coversPart is covers for a property or an item. A question that comes up again while it is open concerns a
// smaller value, so it holds by induction. If the question then fails, all that was proved meanwhile is dropped.
func (c *comparison) coversPart(p part, r *node) problems {
	if !c.spend(2+2*len(p.nodes)) || c.hasSame(p.nodes, r) {
		return nil
	}
	var writers []byte
	for _, n := range p.nodes {
		writers = fmt.Appendf(writers, "%p", n)
	}
	q := question{string(writers), r, p.lenient, c.exact}
	if found, asked := c.results[q]; asked {
		return found
	}
	start := len(c.assumed)
	c.assumed = append(c.assumed, q)
	set(&c.results, q, nil)
	found := c.covers(c.valuesOf(p), r)
	if found != nil {
		for _, dependent := range c.assumed[start:] {
			delete(c.results, dependent)
		}
		c.assumed, c.results[q] = c.assumed[:start], found
	}
	return found
}

// covers returns nil if all of w is valid for r.
func (c *comparison) covers(w values, r *node) (found problems) {
	defer c.leave()
	if !c.enter(w) || w.kinds == 0 || r.allowsAll() || c.hasSame(w.nodes, r) {
		return nil
	}
	if len(w.unions) > 1 {
		// The cases of several unions multiply, and the change is often elsewhere.
		whole := w
		whole.unions = nil
		if c.covers(whole, r) == nil {
			return nil
		}
	}
	if cases := c.split(w); cases != nil {
		for one := range cases {
			found = c.join(found, c.covers(one, r))
			if found.full() {
				break
			}
		}
		return found
	}
	w = c.withNames(w)
	found = c.coversCase(w, r)
	if found == nil || c.isEmpty(w, 0) {
		return nil
	}
	return c.doubt(w, found)
}

// coversCase is covers for values of one kind that cannot be split.
func (c *comparison) coversCase(w values, r *node) (found problems) {
	if w.kinds == kindWhole && r.kinds&kindNumber == kindInteger {
		return c.notAllowed("numbers such as 1.0, which are no integers in draft 4,")
	}
	if w.kinds&r.kinds == 0 {
		return c.notAllowed(w.typeName())
	}
	for _, want := range r.rules {
		if want.kinds&w.kinds != 0 && c.spend(1+len(w.nodes)) {
			found = c.join(found, c.coversRule(w, r, want))
		}
	}
	return found
}

// coversRule judges one rule of r. It handles the keywords whose meaning depends on others beside them.
func (c *comparison) coversRule(w values, r *node, want *rule) problems {
	switch want.keyword {
	case "properties":
		return c.coversProperties(w, want)
	case "patternProperties":
		return c.coversPatterns(w, want)
	case "additionalProperties", "unevaluatedProperties":
		return c.coversAdditional(w, r, want)
	case "prefixItems", "items", "unevaluatedItems":
		return c.coversItems(w, r, want)
	case "contains":
		return c.coversContains(w, r)
	case "then", "else":
		return c.coversCondition(w, r.children("if")[0], want)
	case "if", "minContains", "maxContains":
		return nil
	}
	if slices.ContainsFunc(w.nodes, func(n *node) bool { return c.sameRule(n.rule(want.keyword), want) }) {
		return nil
	}
	return c.coversChangedRule(w, r, want)
}

func (c *comparison) coversChangedRule(w values, r *node, want *rule) (found problems) {
	if want.isConjunction() {
		for i := 0; i < len(want.nodes) && c.spend(1); i++ {
			found = c.join(found, c.covers(w, want.nodes[i]))
		}
		return found
	}
	switch want.keyword {
	case "anyOf", "oneOf":
		return c.coversUnion(w, want)
	case "enum", "const":
		return c.coversEnum(w, want)
	case "required":
		return c.coversRequired(w, r, want)
	case "dependencies", "dependentRequired", "dependentSchemas":
		return c.coversDependencies(w, want)
	}
	if !c.implies(w, want) {
		return c.stricter(w, want)
	}
	return nil
}

// implies reports whether all of w is known to pass a rule.
func (c *comparison) implies(w values, want *rule) bool {
	switch want.keyword {
	case "not":
		return c.disjoint(w, want.nodes[0])
	case "propertyNames":
		return c.impliesNames(w, want.nodes[0])
	case "uniqueItems":
		return w.bound(upper).within(bound{side: upper, value: numberOf(1)})
	case "multipleOf":
		return c.impliesMultiple(w, want.number)
	case "pattern":
		text, isLiteral := w.literal.(string)
		return isLiteral && c.match(want.text, text) == yes
	case "format", "contentEncoding", "contentMediaType":
		return want.modern && slices.ContainsFunc(w.rules(want.keyword), func(r *rule) bool { return r.content == want.content })
	}
	limit := boundOf(want)
	return limit.side != 0 && w.bound(limit.side).within(limit)
}

func (c *comparison) coversEnum(w values, want *rule) problems {
	switch {
	case w.literalText == "":
		return c.stricter(w, want)
	case !want.has(w.literalText):
		return c.notAllowed("the value " + excerpt(w.literalText))
	}
	return nil
}

// textSteps returns the steps for comparing or copying a text.
func textSteps(bytes int) int { return 1 + bytes/64 }
