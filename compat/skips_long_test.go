//go:build long

package compat

import (
	"slices"
	"testing"

	"queenmq/compat/internal/harness"
)

// A stale entry would let its case be skipped later without a failure.
func TestExpectedSkipsAreSkipped(t *testing.T) {
	t.Parallel()
	cases, o := Cases(), Options{Brokers: []string{harness.Shared(t).Kafka}, Timeout: harness.CaseMax}
	for _, name := range expectedSkips {
		i := slices.IndexFunc(cases, func(c Case) bool { return c.Name == name })
		if i < 0 {
			t.Errorf("%s is not a case; remove it from expectedSkips", name)
		} else if r := RunCase(t.Context(), o, cases[i]); r.Result == Skip {
			reportSkip(t, r)
		} else {
			t.Errorf("%s has result %s; remove it from expectedSkips", name, r.Result)
		}
	}
}
