package delivery

import (
	"maps"
	"math"
	"testing"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
)

func TestBacklogOfALimitedQueueLeavesRoomForOtherQueues(t *testing.T) {
	t.Parallel()
	rs, arrived := NewReadySet(), time.Now().Add(-time.Second)
	s, _, _ := rs.enter(popKey{namespace: "n", group: "g"}, popStart{})
	big, small, free := &catalog.Queue{ID: 1}, &catalog.Queue{ID: 2}, &catalog.Queue{ID: 3}
	var ids int64
	partition := func(q *catalog.Queue) *catalog.Partition {
		q.Desc.Store(&queentype.Queue{Options: queentype.QueueOptions{Namespace: "n"}})
		ids++
		return &catalog.Partition{ID: ids, Queue: q}
	}
	wantReady := func(when string, want map[int64]int) {
		t.Helper()
		got, counted := map[int64]int{}, maps.Clone(s.readyIn)
		for _, p := range s.ready {
			got[p.Queue.ID]++
		}
		maps.DeleteFunc(counted, func(_ int64, n int) bool { return n == 0 })
		if !maps.Equal(got, want) || !maps.Equal(counted, want) {
			t.Errorf("%s: %v are ready and %v are counted, want %v", when, got, counted, want)
		}
	}
	for range readyMax + 1 {
		rs.markReadyBelow(s, partition(big), math.MaxInt)
	}
	rs.addFirst(s, rs.take(s, 5, arrived))
	rs.limited(s, big, time.Now())
	rs.limited(s, small, time.Now())
	for range 2 * readyWriteMax {
		for _, q := range []*catalog.Queue{big, small, free} {
			rs.OnWrite(partition(q))
		}
	}
	wantReady("after writes", map[int64]int{big.ID: readyMax + 1, small.ID: heldReadyMin, free.ID: readyWriteMax})
	rs.take(s, readyWriteMax, arrived)
	rs.drained(s, s.ready[0], 0, 0)
	rs.paused(s, small, time.Now())
	rs.markReadyBelow(s, partition(big), math.MaxInt)
	wantReady("after pops", map[int64]int{big.ID: readyMax + 1})

	s.usedAt = time.Now()
	if !s.needsPage(time.Now(), time.Hour, 0) || rs.saturated(s, arrived) {
		t.Error("nothing scans for the dropped partitions")
	}
	page := &setPage{set: s, rest: []queueScan{{queue: big}, {queue: free}}}
	if read := rs.skipHeld(page); len(read) != 1 || read[0].queue != free {
		t.Errorf("a full set reads %v", read)
	}
	rs.take(s, 1, time.Now().Add(time.Second))
	s.scanned.drops = s.drops
	if read := rs.skipHeld(page); len(read) != 2 || len(s.suspended) > 0 || s.complete() {
		t.Errorf("a set with room reads %v, and is complete: %t", read, s.complete())
	}
}
