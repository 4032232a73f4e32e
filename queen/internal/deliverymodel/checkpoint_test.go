//go:build long

package deliverymodel_test

import (
	"math/rand/v2"

	"queenmq/store"
	"queenmq/store/storetest"
)

// advanceCheckpoints gives the groups the checkpoints of a large queue, and moves each by a few small
// steps. That must change no response. It draws nothing from the sequence, whose seeds so keep their meaning.
func (s *sequence) advanceCheckpoints() {
	r := rand.New(rand.NewPCG(uint64(s.sequences), uint64(s.now)))
	if s.sequences%2 == 0 || r.IntN(3) == 0 {
		return
	}
	due, err := storetest.CheckpointsDue(s.ctx, s.broker.DB)
	s.must(err)
	for _, c := range due {
		var step store.CheckpointStep
		for range 1 + r.IntN(2) {
			step, err = s.broker.DB.AdvanceCheckpoint(s.ctx, c, step, 1+r.IntN(5))
			s.must(err)
		}
	}
}
