package format

import (
	"errors"
	"slices"
)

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
