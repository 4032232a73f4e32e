package format

import (
	"errors"
	"fmt"
	"slices"
)

// Limits of one compatibility check, over all versions that it compares.
const (
	StepsMax    = 5_000_000
	ProblemsMax = 20
)

// Check collects the results of calls to Schema.Reads, and limits their work. The zero value is ready for use.
type Check struct {
	// Forward is set while the writer is the new schema. Otherwise the reader is. A fix is always a change to the new schema.
	Forward bool
	// Lenient assumes that JSON data has only the properties that its schema names, and that readers ignore unknown ones.
	Lenient bool

	Problems []Problem
	steps    int
}

// Problem is one reason why a change is not compatible, or cannot be judged.
type Problem struct {
	Path  string // of the field, such as Customer.address.zip
	Cause string // such as "the field is new and has no default"
	Fix   string // such as "give it a default"
}

// String returns the problem as one sentence of limited length.
func (p Problem) String() string {
	return fmt.Sprintf("%.300s: %.400s; %.400s", p.Path, p.Cause, p.Fix)
}

// Spend counts n steps, each of at most about 200 ns. It reports false once the check must stop.
func (c *Check) Spend(n int) bool {
	c.steps += n
	return !c.Exhausted() && len(c.Problems) < ProblemsMax
}

// Exhausted reports whether the check ran out of steps. It then has no verdict, whatever its Problems are.
func (c *Check) Exhausted() bool { return c.steps > StepsMax }

// Report adds a problem, up to ProblemsMax.
func (c *Check) Report(path, cause, fix string) {
	if len(c.Problems) < ProblemsMax {
		c.Problems = append(c.Problems, Problem{path, cause, fix})
	}
}

// choicesMax limits how often a schema is parsed again with other versions of its references.
const choicesMax = 3

// Choices returns in, and then copies that keep only one text of each name that has several. Two imports may refer to two
// versions of a common schema, and only one can be loaded. The first copy keeps the first, as Confluent's Java code does.
func (in Input) Choices() []Input {
	texts, most := map[string][]string{}, 0
	for _, r := range in.References {
		if !slices.Contains(texts[r.Name], r.Text) {
			texts[r.Name] = append(texts[r.Name], r.Text)
			most = max(most, len(texts[r.Name]))
		}
	}
	choices := []Input{in}
	for i := 0; most > 1 && i < min(most, choicesMax); i++ {
		choice := in
		choice.References = slices.DeleteFunc(slices.Clone(in.References), func(r Reference) bool {
			return r.Text != texts[r.Name][min(i, len(texts[r.Name])-1)]
		})
		choices = append(choices, choice)
	}
	return choices
}

// WithAnyVersions calls parse with each of in.Choices until it succeeds. Otherwise it returns the first error.
func WithAnyVersions[T any](in Input, parse func(Input) (T, error)) (result T, first error) {
	for _, choice := range in.Choices() {
		result, err := parse(choice)
		if err == nil {
			return result, nil
		}
		if first == nil {
			first = err
		}
		if _, isLimit := errors.AsType[LimitError](err); isLimit {
			break
		}
	}
	return result, first
}
