package writer

import (
	"sync"
	"sync/atomic"
	"time"

	"queenmq/queen/internal/catalog"
)

// writeState is the writer's state for one partition.
type writeState struct {
	// unsorted counts ids stored here that no sorted run covers yet.
	unsorted atomic.Int64
	// fastPathPause counts the flushes that must still avoid the fast path. It belongs to the
	// flush in flight.
	fastPathPause int

	mu      sync.Mutex
	pending []*openSegment // guarded by mu: oldest first; the last one may still take more
	busy    bool           // guarded by mu: held back, on the ready list, or in flight

	gather      gatherRule  // guarded by mu
	gatherTimer *time.Timer // guarded by mu: set while holdToGather holds the partition
}

// setBusy also keeps a busy partition in the catalog. The caller holds mu.
func (s *writeState) setBusy(p *catalog.Partition, busy bool) {
	s.busy = busy
	p.Writing.Store(busy)
}

func stateOf(p *catalog.Partition) *writeState {
	return catalog.Attached[writeState](&p.WriterState)
}
