package placement

import (
	"slices"
	"testing"

	"github.com/google/uuid"

	"queenmq/queen/queentype"
)

func TestFewLeadersMoveWhenABrokerLeaves(t *testing.T) {
	t.Parallel()
	three := []queentype.Broker{{ID: 1}, {ID: 2}, {ID: 3}}
	const n = 3000
	share := make(map[int32]int)
	moved := 0
	q := queentype.Queue{TopicID: uuid.UUID{1, 2, 3}, Partitions: n}
	after := Leaders(q, three[:2])
	for p, was := range Leaders(q, three) {
		share[was]++
		if after[p] != was && was != 3 {
			moved++
		}
	}
	for _, b := range three {
		if s := share[b.ID]; s != n/3 {
			t.Errorf("broker %d leads %d of %d", b.ID, s, n)
		}
	}
	if moved > n/50 { // a few move to keep the shares equal
		t.Errorf("%d partitions of the others moved when broker 3 left", moved)
	}
}

func TestLeadersOfEveryTopicAreSpreadEvenly(t *testing.T) {
	t.Parallel()
	var live []queentype.Broker
	for id := range int32(6) {
		live = append(live, queentype.Broker{ID: id})
		firstLeaders := make([]int, len(live))
		for topic := range byte(240) {
			q := queentype.Queue{TopicID: uuid.UUID{15: topic}}
			firstLeaders[Leaders(q, live)[0]]++
			for q.Partitions = 1; q.Partitions <= 20; q.Partitions++ {
				shares := make([]int, len(live))
				for _, leader := range Leaders(q, live) {
					shares[leader]++
				}
				if slices.Max(shares)-slices.Min(shares) > 1 {
					t.Fatalf("topic %d: %d partitions are spread as %v", topic, q.Partitions, shares)
				}
			}
		}
		if slices.Min(firstLeaders) < 240/len(live)/2 {
			t.Errorf("240 single-partition topics are spread as %v", firstLeaders)
		}
	}
}
