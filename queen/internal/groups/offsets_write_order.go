package groups

import (
	"errors"
	"slices"
	"sync"

	"queenmq/store"
)

// writeOrder numbers a coordinator's writes to offsets, and tracks the writes that may still reach
// PostgreSQL. A commit must store its serial to defeat those, even if its offsets are unchanged.
type writeOrder struct {
	assignSerial func(store.Fence) store.Fence

	mu       sync.Mutex
	inFlight map[string][]*orderedWrite // by group, in the order of their serials
	unknown  map[int]int64              // by slot: the highest serial of a call whose outcome is unknown
}

// orderedWrite is a commit or a deletion in flight.
type orderedWrite struct {
	group string
	fence store.Fence
	// partitions is ascending, and nil stands for all partitions. writeOrder.mu guards it.
	partitions []int64
	abandoned  bool          // its caller has returned; writeOrder.mu guards it
	ended      chan struct{} // closed by end
}

// begin gives a write its serial. The caller must pass the errors of its calls to observe, and then call end.
func (o *writeOrder) begin(group string, fence store.Fence) *orderedWrite {
	o.mu.Lock()
	defer o.mu.Unlock()
	w := &orderedWrite{group: group, fence: o.assignSerial(fence), ended: make(chan struct{})}
	o.inFlight[group] = append(o.inFlight[group], w)
	return w
}

// narrow limits a write to the partitions of moves, and returns its fence with SettledFrom.
func (o *writeOrder) narrow(w *orderedWrite, moves []move) store.Fence {
	partitions := make([]int64, len(moves))
	for i, m := range moves {
		partitions[i] = m.row.Partition
	}
	slices.Sort(partitions)

	o.mu.Lock()
	defer o.mu.Unlock()
	w.partitions = partitions
	unsettled := o.unknown[w.fence.Slot]
	for _, other := range slices.Backward(o.inFlight[w.group]) {
		if other.fence.Serial > unsettled && other.fence.Serial < w.fence.Serial && other.touches(partitions) {
			unsettled = other.fence.Serial
		}
	}
	fence := w.fence
	fence.SettledFrom = unsettled + 1
	return fence
}

func (w *orderedWrite) touches(partitions []int64) bool {
	return w.partitions == nil || slices.ContainsFunc(partitions, func(p int64) bool {
		_, found := slices.BinarySearch(w.partitions, p)
		return found
	})
}

// observe records the result of one of a write's calls.
func (o *writeOrder) observe(w *orderedWrite, err error) {
	if errors.Is(err, store.ErrOutcomeUnknown) {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.unknown[w.fence.Slot] = max(o.unknown[w.fence.Slot], w.fence.Serial)
	}
}

// abandon records that a write goes on without its caller.
func (o *writeOrder) abandon(w *orderedWrite) {
	o.mu.Lock()
	defer o.mu.Unlock()
	w.abandoned = true
}

// abandonedBefore returns the ends of the abandoned writes that precede w in its partitions.
func (o *writeOrder) abandonedBefore(w *orderedWrite) (ends []<-chan struct{}) {
	o.mu.Lock()
	defer o.mu.Unlock()
	writes := o.inFlight[w.group]
	for _, other := range writes[:slices.Index(writes, w)] {
		if other.abandoned && other.touches(w.partitions) {
			ends = append(ends, other.ended)
		}
	}
	return ends
}

// allEnds returns the ends of all writes.
func (o *writeOrder) allEnds() (ends []<-chan struct{}) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, writes := range o.inFlight {
		for _, w := range writes {
			ends = append(ends, w.ended)
		}
	}
	return ends
}

func (o *writeOrder) end(w *orderedWrite) {
	o.mu.Lock()
	defer o.mu.Unlock()
	close(w.ended)
	o.inFlight[w.group] = slices.DeleteFunc(o.inFlight[w.group], func(other *orderedWrite) bool { return other == w })
	if len(o.inFlight[w.group]) == 0 {
		delete(o.inFlight, w.group)
	}
}
