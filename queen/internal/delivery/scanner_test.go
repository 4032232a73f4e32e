package delivery

import (
	"slices"
	"testing"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
)

// The ack that ends a lease may have read the log end before a concurrent write.
func TestWriteDuringALeaseMakesThePartitionReady(t *testing.T) {
	t.Parallel()
	rs := NewReadySet()
	s, _, err := rs.enter(popKey{queue: "t", group: "g"}, popStart{})
	if err != nil {
		t.Fatal(err)
	}
	q := &catalog.Queue{}
	q.Desc.Store(&queentype.Queue{Name: "t"})
	p := &catalog.Partition{ID: 1, Queue: q}
	for _, wrote := range []bool{false, true} {
		rs.leased(s, p, time.Minute, 0)
		if wrote {
			rs.OnWrite(p)
		}
		rs.ended("g", 1, false, 0)
		if got := len(rs.take(s, 1, time.Now())) == 1; got != wrote {
			t.Errorf("written during the lease: %v, ready afterwards: %v", wrote, got)
		}
	}
}

// A queue with a delay defers every partition it writes to, so a tick must not visit all
// deferred partitions.
func TestTickVisitsOnlyDuePartitions(t *testing.T) {
	t.Parallel()
	rs := NewReadySet()
	s, _, err := rs.enter(popKey{queue: "t", group: "g"}, popStart{})
	if err != nil {
		t.Fatal(err)
	}
	q := &catalog.Queue{}
	q.Desc.Store(&queentype.Queue{Name: "t"})
	parts := make([]*catalog.Partition, 1000)
	for i := range parts {
		parts[i] = &catalog.Partition{ID: int64(i), Queue: q}
		rs.leased(s, parts[i], time.Hour+time.Duration(i)*time.Minute, 0)
	}
	begun := time.Now()
	rs.leased(s, parts[7], 2*time.Minute, 0) // deferred again, for a shorter time
	rs.ended("g", 3, false, 0)               // no longer deferred
	wantReady := func(after time.Duration, wantVisited int, want ...int64) {
		t.Helper()
		rs.mu.Lock()
		visited := rs.promoteDue(begun.Add(after))
		rs.mu.Unlock()
		var got []int64
		for _, p := range rs.take(s, 10, time.Now()) {
			got = append(got, p.ID)
		}
		if !slices.Equal(got, want) || visited != wantVisited {
			t.Errorf("after %v: ready %v with %d entries visited, want %v with %d", after, got, visited, want, wantVisited)
		}
	}
	wantReady(time.Minute, 0)
	wantReady(3*time.Minute, 1, 7)
	wantReady(time.Hour+2*time.Minute+time.Second, 3, 0, 1, 2)
	wantReady(time.Hour+4*time.Minute+time.Second, 2, 4)
	for range 5000 { // stale heap entries must not accumulate
		rs.leased(s, parts[0], time.Hour, 0)
		rs.ended("g", 0, false, 0)
	}
	if n, deferred := len(rs.deadlines), len(s.deferred); n > 2*deferred+staleDeadlinesMin || rs.deferredCount != deferred {
		t.Errorf("%d heap entries for %d deferred partitions, counter %d", n, deferred, rs.deferredCount)
	}
	rs.mu.Lock()
	rs.drop(s)
	rs.mu.Unlock()
	if rs.deferredCount != 0 {
		t.Errorf("%d partitions are still deferred after their set was dropped", rs.deferredCount)
	}
}

// Scans for parked pops take a limited share of the database's time.
func TestScanIntervalGrowsWithScanCost(t *testing.T) {
	t.Parallel()
	rs := NewReadySet()
	s, _, err := rs.enter(popKey{queue: "t", group: "g"}, popStart{})
	if err != nil {
		t.Fatal(err)
	}
	if !rs.park(s, &popWaiter{wake: make(chan struct{}, 1)}) {
		t.Fatal("a new set has a ready partition")
	}
	now := time.Now()
	f := func(took, since time.Duration, catalogVersion int64, want int) {
		t.Helper()
		s.scanned.at, s.scanCost = now.Add(-since), took
		if n := len(rs.due(now, scanIntervalAlone, catalogVersion)); n != want {
			t.Errorf("%v after a scan of %v, catalog version %d: %d sets are due, want %d", since, took, catalogVersion, n, want)
		}
	}
	const ms = time.Millisecond
	f(ms, scanIntervalAlone, 0, 1)
	f(ms, scanIntervalAlone-ms, 0, 0)
	f(ms, scanPauseFactor*ms, 1, 1) // the catalog changed
	f(ms, (scanPauseFactor-1)*ms, 1, 0)
	f(time.Second, scanIntervalAlone, 0, 0)
	f(time.Second, scanIntervalMax, 0, 1)
	s.partial = &partialScan{} // the scan has more pages
	f(ms, 0, 0, 1)
	s.partial, s.drops = nil, 1 // a partition did not fit
	f(ms, 0, 0, 1)
	s.drops = 0
	for n, want := range map[int]time.Duration{1: 5040 * time.Microsecond, 100_000: time.Second} { // waiting does not count as cost
		if got := dbcall.EstimateWork(time.Second, n); got != want {
			t.Errorf("a 1s scan of %d partitions counts as %v, want %v", n, got, want)
		}
	}
	if got := dbcall.EstimateWork(ms, 1); got != ms {
		t.Errorf("a scan of 1ms counts as %v", got)
	}
	s.scanned.at, s.scanCost = time.Now().Add(-2*scanIntervalAlone), time.Hour
	if !rs.fresh(s, scanIntervalAlone) {
		t.Error("a scan within its interval is not fresh, so every pop would scan")
	}
}
