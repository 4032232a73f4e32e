package delivery

import (
	"container/heap"
	"container/list"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Limits and intervals of the ready set.
const (
	popSetsMax          = 20_000
	leaseEndsMax        = 1024
	popSetIdle          = time.Minute           // an unused selection is dropped after this long
	popTick             = 20 * time.Millisecond // resolution of lease and delay expiry
	scanTick            = 5 * popTick           // resolution of scan scheduling
	popBusyFor          = 5 * time.Millisecond
	scanIntervalAlone   = 5 * time.Second // scan interval of a single broker
	scanIntervalCluster = time.Second     // scan interval when other brokers are live
)

// Limits on a set's partitions in memory. PostgreSQL has the rest, and scans bring them in, oldest first.
const (
	readyRescan   = 1000   // below this, a set that has dropped a partition is scanned again at once
	readyWriteMax = 4000   // from here on, a written partition is dropped, so that it overtakes no older one
	readyLow      = 5000   // below this, a scan continues at once
	readyMax      = 10_000 // from here on, a partition that has had its turn is dropped; above it, a scan waits
	deferredMax   = 50_000 // from here on, only this broker's leases are deferred
)

// popKey is a selection of partitions and the group that pops from it.
type popKey struct {
	queue, partition, namespace, task, group string

	among string          // the permitted queues, each between newlines; empty permits all
	kind  store.GroupKind // that the pop asks for; empty follows the subscription

	fromEnd bool // a new group gets only new messages
}

// target is what a selection names. An empty partition stands for all.
type target struct{ queue, partition string }

func (k *popKey) target() target { return target{k.queue, k.partition} }

// covers reports whether a partition belongs to the selection.
func (k *popKey) covers(p *catalog.Partition) bool {
	return (k.partition == "" || k.partition == p.Name) && k.coversQueue(p.Queue.Describe())
}

// coversQueue reports whether a queue matches the selection.
func (k *popKey) coversQueue(q queentype.Queue) bool {
	if k.among != "" && !strings.Contains(k.among, "\n"+q.Name+"\n") {
		return false
	}
	return (k.namespace == "" || k.namespace == q.Options.Namespace) && (k.task == "" || k.task == q.Options.Task)
}

// ReadySet tracks, per selection, the partitions that probably have messages to claim and
// those deferred until a lease or delay ends. It is only a hint: the claim decides. Shared
// database scans find changes it missed, such as those made by other brokers. Writes are
// reported after they commit, and a pop checks for ready partitions and parks under one
// lock, so no wake-up is lost. A set holds only the front of a large backlog.
type ReadySet struct {
	started chan struct{} // capacity 1; wakes Run when a set is added

	scanPageMax int // immutable

	count        atomic.Int64 // len(sets), readable without the lock
	holdingCount atomic.Int64 // len(holding), likewise

	mu            sync.Mutex
	sets          map[popKey]*popSet
	byTarget      map[target]map[*popSet]struct{}
	labelled      map[*popSet]struct{}
	held          map[heldKey]map[*popSet]struct{} // sets in which each partition is deferred
	holding       map[*popSet]struct{}             // sets that have holds
	deferredCount int                              // deferred partitions in all sets
	deadlines     deadlineHeap                     // their deadlines
	leaseEnds     [leaseEndsMax]leaseEnd           // by partition id; a collision leaves the repair to the next scan
}

// leaseEnd records when a group's lease on a partition last ended through this broker.
type leaseEnd struct {
	heldKey
	at time.Time
}

// heldKey identifies a group's cursor in a partition.
type heldKey struct {
	group     string
	partition int64
}

// popSet is the state of one selection. Its mutable fields are guarded by ReadySet.mu.
type popSet struct {
	key popKey

	scanning chan struct{} // capacity 1; held by the pop that is scanning or checking the subscriptions

	ready    []*catalog.Partition // first in, first out
	readyIn  map[int64]int        // the entries of ready, by queue
	isReady  map[int64]bool
	deferred map[int64]deferral
	// signals has the value of lastSignal at which each unordered partition was last marked ready.
	signals    map[int64]uint64
	lastSignal uint64

	backedOff map[int64]*catalog.Partition // could not be read; see endBackoff
	holds     map[int64]*hold              // by queue

	nextYield time.Time // see takeYield

	waiting list.List // of *popWaiter, first come first served
	pops    list.List // of popStart, for the pops in progress; oldest first
	usedAt  time.Time

	scanned  scanStart     // of the last complete scan
	scanCost time.Duration // its estimated cost
	partial  *partialScan  // nil unless a scan has more pages
	pagedAt  time.Time     // when the last page was read
	drops    uint64        // counts the ready partitions that did not fit
	rescanAt time.Time     // responses to earlier queries may describe the group before its deletion or resumption
	// suspended has, by queue, the progress of the scans that skipHeld has interrupted.
	suspended map[int64]store.ScanCursor
	// positions has, by queue, where the feed continues after the last scan.
	positions  map[int64]store.FeedPosition
	followedAt time.Time
	queues     []*catalog.Queue
	checked    subscriptionCheck
	nextCheck  time.Time                 // see takeDueCheck
	kinds      map[int64]store.GroupKind // by queue; only chooses which claim to try
	conflict   atomic.Pointer[kindConflict]
}

// deferral is a partition that cannot be claimed before a deadline.
type deferral struct {
	p       *catalog.Partition
	at      time.Time
	seenAt  time.Time // when a claim or a scan last found it unfinished
	end     int64     // the log's end is at least this, as a claim or a scan found; 0 if none has
	written bool      // written to while deferred
}

// popWaiter is a parked pop.
type popWaiter struct {
	arrived time.Time
	wake    chan struct{} // holds one wake-up
	at      *list.Element // guarded by ReadySet.mu; nil unless parked
}

// NewReadySet returns an empty ReadySet.
func NewReadySet() *ReadySet {
	return &ReadySet{
		started: make(chan struct{}, 1), scanPageMax: scanPageMax,
		sets: map[popKey]*popSet{}, byTarget: map[target]map[*popSet]struct{}{},
		labelled: map[*popSet]struct{}{}, held: map[heldKey]map[*popSet]struct{}{}, holding: map[*popSet]struct{}{},
	}
}

// enter finds or creates a selection's set and pins it until leave. It returns
// ErrOverloaded if too many sets are in use.
func (rs *ReadySet) enter(key popKey, start popStart) (*popSet, *list.Element, error) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	s := rs.sets[key]
	if s == nil {
		if len(rs.sets) >= popSetsMax {
			rs.evict()
		}
		if len(rs.sets) >= popSetsMax {
			return nil, nil, fmt.Errorf("%w: %d combinations of queue and group are already being popped; retry later", model.ErrOverloaded, len(rs.sets))
		}
		s = &popSet{
			key: key, scanning: make(chan struct{}, 1), readyIn: map[int64]int{},
			isReady: map[int64]bool{}, deferred: map[int64]deferral{}, signals: map[int64]uint64{}, kinds: map[int64]store.GroupKind{},
		}
		rs.sets[key] = s
		rs.count.Add(1)
		if key.queue == "" {
			rs.labelled[s] = struct{}{}
		} else {
			if rs.byTarget[key.target()] == nil {
				rs.byTarget[key.target()] = map[*popSet]struct{}{}
			}
			rs.byTarget[key.target()][s] = struct{}{}
		}
		select {
		case rs.started <- struct{}{}:
		default:
		}
	}
	return s, s.pops.PushBack(start), nil
}

// leave unpins a set returned by enter.
func (rs *ReadySet) leave(s *popSet, pop *list.Element) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	s.pops.Remove(pop)
	s.usedAt = time.Now()
}

// evict drops one unused set, if there is any. The caller holds the lock.
func (rs *ReadySet) evict() {
	for _, s := range rs.sets {
		if s.pops.Len() == 0 {
			rs.drop(s)
			return
		}
	}
}

func (rs *ReadySet) drop(s *popSet) {
	delete(rs.sets, s.key)
	rs.count.Add(-1)
	delete(rs.labelled, s)
	if m := rs.byTarget[s.key.target()]; m != nil {
		delete(m, s)
		if len(m) == 0 {
			delete(rs.byTarget, s.key.target())
		}
	}
	for id := range s.deferred {
		rs.release(s, id)
	}
}

// take removes up to n ready partitions for a pop that arrived at the given time, and wakes the next waiter if more remain.
// Unordered partitions move to the back instead, and stay until a pop finds them drained.
func (rs *ReadySet) take(s *popSet, n int, arrived time.Time) []*catalog.Partition {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.promoteDue(time.Now())
	if !s.hasReadyFor(arrived) {
		return nil
	}
	var taken, passed []*catalog.Partition
	for len(taken) < n && len(s.ready) > 0 {
		p := s.ready[0]
		s.ready = s.ready[1:]
		if s.heldFor(p, arrived) {
			passed = append(passed, p)
			continue
		}
		s.readyIn[p.Queue.ID]--
		if s.isReady[p.ID] { // otherwise it was leased since
			delete(s.isReady, p.ID)
			taken = append(taken, p)
		}
	}
	s.closeHolds(taken)
	if passed != nil {
		s.ready = append(passed, s.ready...)
	}
	if len(s.ready) == 0 {
		s.ready = nil // free the backing array
		clear(s.readyIn)
	} else if len(taken) > 0 {
		s.wakeOne()
	}
	for _, p := range taken {
		if s.unordered(p) {
			s.enqueue(p, readyMax)
		}
	}
	return taken
}

// add marks partitions ready.
func (rs *ReadySet) add(s *popSet, parts ...*catalog.Partition) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for _, p := range parts {
		rs.markReady(s, p)
	}
}

// markReady marks a partition ready and wakes a waiter. The caller holds the lock.
func (rs *ReadySet) markReady(s *popSet, p *catalog.Partition) { rs.markReadyBelow(s, p, readyMax) }

// markReadyBelow is markReady, but drops the partition if limit others are ready.
func (rs *ReadySet) markReadyBelow(s *popSet, p *catalog.Partition, limit int) {
	if _, ok := s.deferred[p.ID]; ok {
		rs.release(s, p.ID)
	}
	s.enqueue(p, limit)
	if s.isReady[p.ID] && s.unordered(p) {
		s.lastSignal++
		s.signals[p.ID] = s.lastSignal
	}
	s.wakeOne()
}

// enqueue puts a partition behind the ready ones, or leaves it to a scan if there are limit of them.
// The caller holds the lock.
func (s *popSet) enqueue(p *catalog.Partition, limit int) {
	switch {
	case s.isReady[p.ID]:
	case s.hasRoom(p.Queue.ID, limit):
		s.isReady[p.ID], s.ready = true, append(s.ready, p)
		s.readyIn[p.Queue.ID]++
	default:
		delete(s.signals, p.ID)
		s.drops++
	}
}

// removeReady removes the matching entries of ready. The caller holds the lock.
func (s *popSet) removeReady(match func(*catalog.Partition) bool) {
	s.ready = slices.DeleteFunc(s.ready, func(p *catalog.Partition) bool {
		if !match(p) {
			return false
		}
		s.readyIn[p.Queue.ID]--
		return true
	})
}

// leased defers a newly claimed partition until its lease ends, even if it has new writes. end is how
// far the claim found the log to reach, or 0. The cached watermarks may lack other brokers' writes.
func (rs *ReadySet) leased(s *popSet, p *catalog.Partition, d time.Duration, end int64) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	delete(s.isReady, p.ID)
	rs.deferFor(s, p, d)
	s.raiseEnd(p.ID, end)
}

// raiseEnd records a log end for a partition, if it is deferred. The caller holds the lock.
func (s *popSet) raiseEnd(id, end int64) {
	if d, deferred := s.deferred[id]; deferred {
		d.end = max(d.end, end)
		s.deferred[id] = d
	}
}

// later defers a partition for d, unless it has become ready again. requested is when the query
// that returned d began. If a lease has ended since, d may be stale, and the next claim decides.
func (rs *ReadySet) later(s *popSet, p *catalog.Partition, d time.Duration, requested time.Time) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.laterLocked(s, p, d, requested)
}

func (rs *ReadySet) laterLocked(s *popSet, p *catalog.Partition, d time.Duration, requested time.Time) {
	_, deferred := s.deferred[p.ID]
	switch end := &rs.leaseEnds[uint64(p.ID)%leaseEndsMax]; {
	case s.isReady[p.ID]:
	case end.heldKey == heldKey{s.key.group, p.ID} && end.at.After(requested):
		rs.markReady(s, p)
	case deferred || len(s.deferred) < deferredMax:
		rs.deferFor(s, p, d)
	}
}

// recordLeaseEnd notes the end of a lease for the queries in flight. The caller holds the lock.
func (rs *ReadySet) recordLeaseEnd(group string, id int64) {
	rs.leaseEnds[uint64(id)%leaseEndsMax] = leaseEnd{heldKey{group, id}, time.Now()}
}

// deferFor defers a partition for d. The caller holds the lock.
func (rs *ReadySet) deferFor(s *popSet, p *catalog.Partition, d time.Duration) {
	if rs.sets[s.key] != s {
		return // the set was dropped
	}
	rs.deferUntil(s, p, time.Now().Add(d))
	k := heldKey{s.key.group, p.ID}
	if rs.held[k] == nil {
		rs.held[k] = map[*popSet]struct{}{}
	}
	rs.held[k][s] = struct{}{}
}

// release cancels a partition's deferral. The caller holds the lock.
func (rs *ReadySet) release(s *popSet, id int64) {
	if _, deferred := s.deferred[id]; deferred {
		delete(s.deferred, id)
		rs.deferredCount--
	}
	k := heldKey{s.key.group, id}
	delete(rs.held[k], s)
	if len(rs.held[k]) == 0 {
		delete(rs.held, k)
	}
}

// tick marks partitions ready whose deadline has passed, and opens the holds that are due.
func (rs *ReadySet) tick(now time.Time) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.promoteDue(now)
	rs.ageHolds(now)
}

// promoteDue marks due partitions ready and returns the number of heap entries it visited. The
// caller holds the lock.
func (rs *ReadySet) promoteDue(now time.Time) (visited int) {
	for len(rs.deadlines) > 0 && !rs.deadlines[0].at.After(now) {
		end := heap.Pop(&rs.deadlines).(deadlineEntry)
		visited++
		if k, ok := end.set.deferred[end.id]; ok && k.at.Equal(end.at) { // otherwise the entry is stale
			rs.markReady(end.set, k.p)
		}
	}
	return visited
}

// deferUntil sets a deferred partition's deadline. The caller holds the lock.
func (rs *ReadySet) deferUntil(s *popSet, p *catalog.Partition, at time.Time) {
	if _, deferred := s.deferred[p.ID]; !deferred {
		rs.deferredCount++
	}
	s.deferred[p.ID] = deferral{p: p, at: at, seenAt: time.Now(), end: s.deferred[p.ID].end}
	heap.Push(&rs.deadlines, deadlineEntry{at, s, p.ID})
	if len(rs.deadlines) > 2*rs.deferredCount+staleDeadlinesMin {
		rs.deadlines = slices.DeleteFunc(rs.deadlines, func(end deadlineEntry) bool {
			k, deferred := end.set.deferred[end.id]
			return !deferred || !k.at.Equal(end.at)
		})
		heap.Init(&rs.deadlines)
	}
}

// OnWrite reports a committed write to a partition. It stays deferred for ordered groups.
func (rs *ReadySet) OnWrite(p *catalog.Partition) {
	if rs.count.Load() == 0 {
		return
	}
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for _, sets := range rs.mayCover(p) {
		for s := range sets {
			rs.recordWrite(s, p)
		}
	}
}

// mayCover returns the sets whose selections may include a partition. The caller holds the lock.
func (rs *ReadySet) mayCover(p *catalog.Partition) [3]map[*popSet]struct{} {
	queue := p.Queue.Name()
	return [...]map[*popSet]struct{}{rs.byTarget[target{queue, ""}], rs.byTarget[target{queue, p.Name}], rs.labelled}
}

func (rs *ReadySet) recordWrite(s *popSet, p *catalog.Partition) {
	if k, deferred := s.deferred[p.ID]; deferred && !s.unordered(p) {
		k.written = true
		s.deferred[p.ID] = k
	} else if s.key.covers(p) {
		rs.markReadyBelow(s, p, readyWriteMax)
	}
}

// OnOffsetMoved reports that a group's offset was set, which voids its lease on the
// partition.
func (rs *ReadySet) OnOffsetMoved(group string, p *catalog.Partition) {
	if rs.count.Load() == 0 {
		return
	}
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.recordLeaseEnd(group, p.ID)
	for s := range rs.held[heldKey{group, p.ID}] {
		rs.markReady(s, p)
	}
	for _, sets := range rs.mayCover(p) {
		for s := range sets {
			if s.key.group == group {
				rs.recordWrite(s, p)
			}
		}
	}
}

// Rescan forces a new scan for a group that was resumed, or whose offsets were deleted.
func (rs *ReadySet) Rescan(group string) {
	if rs.count.Load() == 0 {
		return
	}
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for k, s := range rs.sets {
		if k.group == group {
			s.scanned, s.partial, s.suspended, s.rescanAt = scanStart{}, nil, nil, time.Now()
		}
	}
}

// needScan forces a new scan of a set.
func (rs *ReadySet) needScan(s *popSet) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	s.scanned, s.partial, s.suspended = scanStart{}, nil, nil
}

// ended records the end of a lease. The partition becomes ready after delay if it has more
// messages or was written to during the lease.
func (rs *ReadySet) ended(group string, id int64, more bool, delay time.Duration) {
	if rs.count.Load() == 0 {
		return
	}
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.recordLeaseEnd(group, id)
	for s := range rs.held[heldKey{group, id}] {
		switch k := s.deferred[id]; {
		case !more && !k.written:
			rs.release(s, id)
		case delay > 0:
			rs.deferUntil(s, k.p, time.Now().Add(delay))
		default:
			rs.markReady(s, k.p)
		}
	}
}

// hasMore reports whether a partition that is deferred for the group probably has messages from next on.
func (rs *ReadySet) hasMore(group string, id, next int64) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for s := range rs.held[heldKey{group, id}] {
		d := s.deferred[id]
		if m := d.p.Watermarks(); next < d.end || m.Known && next < m.Next || !m.Known && d.end == 0 {
			return true
		}
	}
	return false
}

// fresh reports whether the last scan was complete and recent enough for a pop to park.
func (rs *ReadySet) fresh(s *popSet, every time.Duration) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return s.complete() && time.Since(s.scanned.at) < 2*s.scanInterval(every)
}

// park registers a waiter, unless a partition is ready.
func (rs *ReadySet) park(s *popSet, w *popWaiter) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if s.hasReadyFor(w.arrived) {
		return false
	}
	w.at = s.waiting.PushBack(w)
	return true
}

// unpark removes a waiter. A woken waiter that will not claim passes its wake-up on.
func (rs *ReadySet) unpark(s *popSet, w *popWaiter, willClaim bool) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if w.at != nil {
		s.waiting.Remove(w.at)
		w.at = nil
		return
	}
	select {
	case <-w.wake:
	default:
	}
	if len(s.ready) > 0 && !willClaim {
		s.wakeOne()
	}
}

// wakeOne wakes the oldest waiter. The caller holds the lock.
func (s *popSet) wakeOne() {
	if first := s.waiting.Front(); first != nil {
		w := s.waiting.Remove(first).(*popWaiter)
		w.at = nil
		w.wake <- struct{}{} // never blocks: there is one send per park
	}
}

// freed marks a partition ready after the group's lease was released.
func (rs *ReadySet) freed(group string, id int64) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.recordLeaseEnd(group, id)
	for s := range rs.held[heldKey{group, id}] {
		rs.markReady(s, s.deferred[id].p)
	}
}
