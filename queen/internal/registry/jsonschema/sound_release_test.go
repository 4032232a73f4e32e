//go:build release

package jsonschema

import (
	"math/rand/v2"
	"testing"

	"queenmq/queen/internal/registry/format"
)

func TestCompatibleChangesKeepValuesValid(t *testing.T) {
	g := &generator{Rand: rand.New(rand.NewPCG(*soundSeed, 0))}
	var compatible, widened, refused, unexplained, valid int
	for range *soundChanges {
		before, after := g.change()
		values := make([]any, 100)
		for i := range values {
			values[i] = g.value(1 + i%3)
		}
		texts, verdicts := []string{before, after}, [][]bool{validity(before, values), validity(after, values)}
		if before == after || verdicts[0] == nil || verdicts[1] == nil {
			continue
		}
		for w, r := range []int{1, 0} {
			passed := judge(t, texts[w], texts[r], format.Check{}) == ""
			var lost, gained int
			for i, value := range values {
				switch was, is := verdicts[w][i], verdicts[r][i]; {
				case was && !is && passed:
					t.Fatalf("called compatible, but %s becomes invalid\nwriter %s\nreader %s", encode(value), texts[w], texts[r])
				case was && !is:
					lost = 1
				case was && passed:
					valid++
				case is && !was:
					gained = 1
				}
			}
			if passed {
				compatible, widened = compatible+1, widened+gained
			} else {
				refused, unexplained = refused+1, unexplained+1-lost
			}
		}
	}
	t.Logf("%d changed pairs were compatible, %d of them seen to allow more, with %d valid values; %d were refused, %d of them with no counterexample found",
		compatible, widened, valid, refused, unexplained)
	if n := *soundChanges; compatible < n/2 || widened < n/10 || valid < 20*n || refused < n/5 {
		t.Error("the generated changes show too little")
	}
}
