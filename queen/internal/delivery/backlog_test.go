package delivery

import (
	"testing"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// backlog is a set with a pop in progress, and a source of new partitions of its queue.
type backlog struct {
	*ReadySet
	set   *popSet
	queue *catalog.Queue
	ids   int64
}

func newBacklog(t *testing.T) *backlog {
	b := &backlog{ReadySet: NewReadySet(), queue: &catalog.Queue{}}
	b.queue.Desc.Store(&queentype.Queue{Name: "t"})
	var err error
	b.set, _, err = b.enter(popKey{queue: "t", group: "g"}, popStart{})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func (b *backlog) partition() *catalog.Partition {
	b.ids++
	return &catalog.Partition{ID: b.ids, Queue: b.queue}
}

// page adds a page of n new partitions to a scan that has more.
func (b *backlog) page(n int, at time.Time) {
	for range n {
		b.addFound(b.set, []*catalog.Partition{b.partition()}, make([]store.UnfinishedPartition, 1), at)
	}
	b.recordPage(&setPage{set: b.set, continued: b.set.partial, rest: make([]queueScan, 1), positions: map[int64]store.FeedPosition{}}, at, 0)
}

func TestWritesThatDoNotFitAreLeftToAScan(t *testing.T) {
	t.Parallel()
	b, now := newBacklog(t), time.Now()
	b.set.scanned.at, b.set.usedAt = now, now
	for range 2 * readyWriteMax {
		b.OnWrite(b.partition())
	}
	if n, fresh := len(b.set.ready), b.fresh(b.set, time.Hour); n != readyWriteMax || fresh {
		t.Errorf("%d partitions are ready, want %d; a pop could park without a scan: %v", n, readyWriteMax, fresh)
	}
	if b.set.needsPage(now, time.Hour, 0) {
		t.Error("a full set is scanned at once")
	}
	b.take(b.set, readyWriteMax-readyRescan+1, time.Now())
	if !b.set.needsPage(now, time.Hour, 0) {
		t.Error("a set that is running out is not scanned")
	}
}

// Partitions that never run out of messages must not keep the rest of a backlog out of memory.
//
//tier:gate
func TestLongBacklogsTakeTurnsWithThePartitionsOnDisk(t *testing.T) {
	t.Parallel()
	b, now := newBacklog(t), time.Now()
	b.page(readyLow, now)
	served := map[int64]bool{}
	for range 20 { // scan intervals
		for _, p := range b.take(b.set, readyMax, time.Now()) {
			served[p.ID] = true
			b.leased(b.set, p, time.Minute, 0)
			b.ended("g", p.ID, true, 0)
		}
		now = now.Add(time.Second)
		b.set.usedAt = now
		if b.set.needsPage(now, time.Second, 0) {
			b.page(scanPageMax, now)
		}
		if n := len(b.set.ready); n > readyMax+scanPageMax {
			t.Fatalf("%d partitions are in memory", n)
		}
	}
	if want := readyLow + 18*scanPageMax; len(served) != want { // the last two pages still wait
		t.Errorf("%d partitions were served, want %d", len(served), want)
	}
}

func TestScanForgetsPartitionsThatAnotherBrokerHasFinished(t *testing.T) {
	t.Parallel()
	b := newBacklog(t)
	finished, written, leased := b.partition(), b.partition(), b.partition()
	for _, p := range []*catalog.Partition{finished, written, leased} {
		b.later(b.set, p, time.Hour, time.Now())
		d := b.set.deferred[p.ID]
		d.seenAt = d.seenAt.Add(-time.Second)
		b.set.deferred[p.ID] = d
	}
	b.OnWrite(written)
	began := time.Now()
	b.addFound(b.set, []*catalog.Partition{leased}, []store.UnfinishedPartition{{In: time.Hour}}, began)
	b.recordPage(&setPage{set: b.set, start: scanStart{at: began}}, began, 0)
	if _, kept := b.set.deferred[leased.ID]; !kept || len(b.set.deferred) != 1 || len(b.set.ready) != 1 || b.set.ready[0] != written {
		t.Errorf("deferred: %v, ready: %v; want the leased partition and the written one", b.set.deferred, b.set.ready)
	}
}

func TestCompletedPartitionIsNotClaimedAgain(t *testing.T) {
	t.Parallel()
	b := newBacklog(t)
	p := b.partition() // without watermarks
	b.leased(b.set, p, time.Minute, 3)
	if !b.hasMore("g", p.ID, 2) || b.hasMore("g", p.ID, 3) {
		t.Error("want more messages only below the end that the claim found")
	}
}
