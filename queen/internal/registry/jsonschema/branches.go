package jsonschema

import "slices"

// shortUnionMax is the number of branches up to which a union is simply scanned.
const shortUnionMax = 8

// branchKey names an index of a union: by the value itself, or by the property that tag names.
type branchKey struct {
	union *rule
	tag   string
	byTag bool
}

// branchIndex has the positions of a union's branches.
type branchIndex struct {
	byLiteral map[string][]int // the branches whose const or enum lists a value
	others    []int            // the branches without such a list
}

// branches returns positions in a union, and leaves out only branches that no value of w can match. This keeps the work
// linear for a union of constants, or of objects with a constant tag. If no branch lists the constant, it returns
// all of them, so that the problem can be explained.
func (c *comparison) branches(w values, union *rule) []int {
	var listing, others []int
	consider := func(k branchKey, literal string) {
		index := c.index(k)
		if found := index.byLiteral[literal]; found != nil && (listing == nil || len(found)+len(index.others) < len(listing)+len(others)) {
			listing, others = found, index.others
		}
	}
	switch {
	case len(union.nodes) <= shortUnionMax:
	case w.literalText != "":
		consider(branchKey{union: union}, w.literalText)
	case w.kinds == kindObject:
		for _, name := range c.namesIn(w.rules("required")) {
			k := branchKey{union, name, true}
			if literals := c.literals(w, k); len(literals) == 1 && c.spend(textSteps(len(literals[0]))) {
				consider(k, literals[0])
			}
		}
	}
	positions := slices.Concat(listing, others)
	for i := 0; listing == nil && i < len(union.nodes); i++ {
		positions = append(positions, i)
	}
	c.spend(len(positions) / 8)
	return positions
}

func (c *comparison) index(k branchKey) branchIndex {
	index, known := c.indexes[k]
	if known {
		return index
	}
	for i := 0; i < len(k.union.nodes) && c.spend(1); i++ {
		literals := c.literals(c.with(values{}, k.union.nodes[i]), k)
		if literals == nil {
			index.others = append(index.others, i)
		}
		for j := 0; j < len(literals) && c.spend(8+textSteps(len(literals[j]))); j++ {
			set(&index.byLiteral, literals[j], append(index.byLiteral[literals[j]], i))
		}
	}
	set(&c.indexes, k, index)
	return index
}

// literals lists all values that w or its tag can have. It returns nil if they are not listed.
func (c *comparison) literals(w values, k branchKey) []string {
	if k.byTag {
		w = c.valuesOf(c.property(w, named(k.tag)))
	}
	if enums := w.rules("const", "enum"); len(enums) > 0 {
		return enums[0].names
	}
	return nil
}
