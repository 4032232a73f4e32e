package schedule

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

const (
	scanEvery = time.Second
	pageSize  = 10
)

// world is the database behind a set: what each partition has, and what its claims and scans would find.
type world struct {
	*fixture
	rand       *rand.Rand
	partitions []*worldPartition
	scans      Scans
	scan       Scans // Began and Drops of the scan in progress
	scanFrom   int
}

type worldPartition struct {
	id       partition
	messages int
	leased   bool
	served   bool // ever
	due      time.Time
	// While it has work:
	overtaken []partition // those that were served since it was last ready
	scans     int         // the scans that ended while it was not in the set
}

func newWorld(t *testing.T, seed uint64, partitions int) *world {
	w := &world{fixture: newFixture(t, Selection{ByLabel: true}), rand: rand.New(rand.NewPCG(seed, 0))}
	w.scheduler.limits = limits{rescan: 10, written: 40, nextPage: 50, served: 100, held: 1, deferred: 500}
	w.SetUnordered(1, seed%2 == 0)
	for i := range partition(partitions) {
		w.partitions = append(w.partitions, &worldPartition{id: i%3*perQueue + i})
	}
	return w
}

func (w *world) at(p partition) *worldPartition { return w.partitions[p%perQueue] }

func (w *world) hasWork(p *worldPartition) bool {
	return p.messages > 0 && !p.leased && !p.due.After(w.time)
}

func (w *world) step() {
	switch p := w.partitions[w.rand.IntN(len(w.partitions))]; w.rand.IntN(10) {
	case 0, 1:
		w.push(p)
	case 2:
		if w.rand.IntN(5) == 0 && !p.leased { // through another broker
			p.messages = 0
		}
	case 3:
		w.scheduler.Tick(w.pass(time.Duration(w.rand.IntN(500)) * time.Millisecond))
		if w.NeedsPage(w.scans, scanEvery, false, w.now()) {
			w.page()
		}
	case 4, 5:
		for _, p := range w.partitions {
			if p.leased && w.rand.IntN(3) > 0 {
				w.endLease(p)
			}
		}
	default:
		w.runPop()
	}
}

func (w *world) push(p *worldPartition) {
	p.messages += []int{1, 1, 3, 200}[w.rand.IntN(4)]
	w.write(p.id)
}

// endLease completes a message, or returns it, perhaps with a delay.
func (w *world) endLease(p *worldPartition) {
	var delay time.Duration
	switch w.rand.IntN(8) {
	case 0:
		delay = time.Second
	case 1, 2:
	default:
		p.messages--
	}
	now := w.now()
	p.leased, p.due = false, now.Add(delay)
	w.scheduler.LeaseEnded("g", int64(p.id), p.messages > 0, delay, now)
}

func (w *world) page() {
	began := w.now()
	if !w.scans.Paging {
		w.scan, w.scanFrom = Scans{Began: began, Drops: w.Drops()}, 0
	}
	for end := min(w.scanFrom+pageSize, len(w.partitions)); w.scanFrom < end; w.scanFrom++ {
		if p := w.partitions[w.scanFrom]; w.hasWork(p) {
			w.Found(p.id, began, w.now())
		} else if p.messages > 0 {
			w.FoundLater(p.id, w.wait(p), 0, began, w.time)
		}
	}
	w.scans.Paging, w.scans.PagedAt = w.scanFrom < len(w.partitions), began
	if !w.scans.Paging {
		w.scans.Began, w.scans.Drops = w.scan.Began, w.scan.Drops
		w.ScanEnded(w.scan.Began, w.now())
		for _, p := range w.partitions {
			p.scans++
		}
	}
}

func (w *world) wait(p *worldPartition) time.Duration {
	if p.leased {
		return time.Hour
	}
	return p.due.Sub(w.time)
}

// runPop runs a pop without a wait. Like a claim, it serves its candidates in order until its batch is full.
func (w *world) runPop() {
	pop := w.pop([]int{1, 1, 4, 256}[w.rand.IntN(4)], 0)
	defer func() { pop.Leave(false, w.now()) }()
	for served := 0; served == 0; {
		step, batch := pop.Next(Facts{}, w.now()), 1+w.rand.IntN(3)
		switch a := step.Attempt; step.Action {
		case Lease, Check:
			for _, id := range a.Partitions {
				p := w.at(id)
				empty, hasWork := p.messages == 0, w.hasWork(p)
				if w.rand.IntN(20) == 0 { // after the query has read it
					w.push(p)
				}
				switch {
				case served == batch:
				case empty:
					a.Drained(id)
				case !hasWork:
					a.Later(id, w.wait(p), 0, w.time)
				case step.Action == Lease:
					w.serve(a, p)
					served++
				}
			}
			a.End(w.now())
		case Scan:
			w.page()
			if w.scans.Began.After(pop.request.Arrived) {
				pop.Scanned()
			}
		case Respond:
			if i := slices.IndexFunc(w.partitions, w.hasWork); i >= 0 {
				w.t.Fatalf("a pop is empty, although %d has work", w.partitions[i].id)
			}
			return
		case SendAck, Subscribe, Wait:
		}
	}
}

func (w *world) serve(a *Attempt[partition], p *worldPartition) {
	for _, other := range w.partitions {
		if other == p || !w.hasWork(other) || w.entries[int64(other.id)] == nil {
			other.overtaken = nil
			continue
		}
		if slices.Contains(other.overtaken, p.id) {
			w.t.Fatalf("%d was served twice while %d had work", p.id, other.id)
		}
		other.overtaken = append(other.overtaken, p.id)
	}
	p.served = true
	if a.Unordered {
		p.messages--
		a.Served(p.id)
	} else {
		p.leased = true
		a.Leased(p.id, time.Hour, 0, w.now())
	}
}

// checkBacklog checks the bound for the partitions that are not in the set. The first scan that ends may
// have passed them already.
func (w *world) checkBacklog() {
	for _, p := range w.partitions {
		if !w.hasWork(p) {
			p.overtaken = nil
		}
		switch {
		case !w.hasWork(p) || w.entries[int64(p.id)] != nil:
			p.scans = 0
		case len(w.partitions) <= w.scheduler.limits.written:
			w.t.Fatalf("a small set lacks %d, which has work", p.id)
		case p.scans > 1:
			w.t.Fatalf("%d has work, and is still not in the set after a whole scan", p.id)
		}
	}
	if w.Ready() > w.scheduler.limits.served+pageSize {
		w.t.Fatalf("%d partitions are ready", w.Ready())
	}
}

func TestPartitionWithWorkIsServedBeforeAnyOtherTwice(t *testing.T) {
	for seed := range uint64(60) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			w := newWorld(t, seed, []int{2, 11, 40, 300, 3}[seed%5])
			for range 2000 {
				w.step()
				w.checkBacklog()
			}
		})
	}
}

// Partitions that never run out of messages must not keep the rest of a backlog out of memory.
func TestLongBacklogsTakeTurnsWithThePartitionsOnDisk(t *testing.T) {
	const partitions = 300
	w := newWorld(t, 1, partitions)
	for _, p := range w.partitions {
		p.messages = 1e6
	}
	for range partitions/pageSize + 2 { // scan intervals: one per page, and two for the last page to be served
		for range 2 * w.scheduler.limits.served {
			w.runPop()
			for _, p := range w.partitions {
				if p.leased {
					p.leased, p.messages = false, p.messages-1
					w.ack(p.id, true)
				}
			}
		}
		if w.NeedsPage(w.scans, scanEvery, false, w.pass(scanEvery)) {
			w.page()
		}
		w.checkBacklog()
	}
	if i := slices.IndexFunc(w.partitions, func(p *worldPartition) bool { return !p.served }); i >= 0 {
		t.Errorf("partition %d of %d was never served", i, partitions)
	}
}
