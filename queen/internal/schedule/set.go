package schedule

import (
	"cmp"
	"container/list"
	"math"
	"slices"
	"time"
)

// idleAfter is how long a set is kept without pops and leases.
const idleAfter = time.Minute

// Set has the partitions that one group may pop through one selection.
type Set[T any] struct {
	scheduler *Scheduler[T]
	selection Selection
	closed    bool
	unordered map[int64]bool // by queue

	entries  map[int64]*entry[T]
	counts   [stateCount]int         // of entries; that of absent means nothing
	ready    map[int64]*entryHeap[T] // by queue; none is empty
	lastTurn uint64
	drops    uint64 // counts the partitions that did not fit

	parked           list.List // of *Pop, first come first served
	usedAt, servedAt time.Time
	listedAt         time.Time // see listedFor
	servedSincePage  int       // attempts

	holds     map[int64]*hold // by queue
	nextYield time.Time
	check     check
}

// Selection describes a Set.
type Selection struct {
	Group        string
	ByLabel      bool // it may have several queues
	OnePartition bool // it names its partition
	Unordered    bool // the group is unordered in all its queues
}

// NewSet returns an empty set. Close it when it is no longer needed.
func (sc *Scheduler[T]) NewSet(sel Selection) *Set[T] {
	return &Set[T]{scheduler: sc, selection: sel, entries: map[int64]*entry[T]{}, ready: map[int64]*entryHeap[T]{}}
}

// Close removes a set that has no pop from its scheduler. Later events have no effect.
func (s *Set[T]) Close() {
	s.closed = true
	for _, e := range s.entries {
		e.move(absent)
	}
	delete(s.scheduler.holding, s)
}

// Idle reports whether the set has long been unused. A lease counts as use, so a slow job keeps the order of turns.
func (s *Set[T]) Idle(now time.Time) bool {
	return s.counts[leased] == 0 && now.Sub(s.usedAt) > idleAfter
}

// Ready returns the number of ready partitions.
func (s *Set[T]) Ready() int { return s.counts[ready] }

// Waiting returns the number of partitions that wait for a limit, a delay or another set's lease.
func (s *Set[T]) Waiting() int { return s.counts[deferred] + s.counts[limited] }

// HasReadyFor reports whether a pop that arrived at the given time may try a ready partition.
func (s *Set[T]) HasReadyFor(arrived time.Time) bool {
	return s.next(&Request{Arrived: arrived}, nil) != nil
}

// Parked returns the number of parked pops.
func (s *Set[T]) Parked() int { return s.parked.Len() }

// Awaited reports whether pops wait for the set's next message, so that it must learn of other brokers' writes.
func (s *Set[T]) Awaited(now time.Time) bool {
	return s.Parked() > 0 || now.Sub(s.listedAt) < listedFor
}

// SetUnordered records whether several pops may lease from a partition of a queue at once.
func (s *Set[T]) SetUnordered(queue int64, unordered bool) {
	if !unordered {
		delete(s.unordered, queue)
		return
	}
	if s.unordered == nil {
		s.unordered = map[int64]bool{}
	}
	s.unordered[queue] = true
}

// ClearUnordered undoes all calls of SetUnordered.
func (s *Set[T]) ClearUnordered() { clear(s.unordered) }

func (s *Set[T]) isUnordered(queue int64) bool { return s.selection.Unordered || s.unordered[queue] }

// Written reports a committed write. For an ordered group, it does not end a claim, a lease or a delay. It never ends a limit.
func (s *Set[T]) Written(p T, now time.Time) {
	switch e := s.entryOf(p); {
	case e.state == claiming:
		e.signaledAt = now
	case e.state == limited, e.state.hasDeadline() && !s.isUnordered(e.queue):
		e.written = true
	default:
		s.signal(e, s.scheduler.limits.written, now)
	}
}

// Found reports that a scan, which began at began, has found messages to claim in a partition.
func (s *Set[T]) Found(p T, began, now time.Time) {
	if e := s.entryOf(p); e.state != leased || e.leasedAt.Before(began) {
		s.signal(e, math.MaxInt, now)
	}
}

// FoundLater reports that a query, which began at began, has found a partition leased or delayed for wait.
// end is the log's end, or 0.
func (s *Set[T]) FoundLater(p T, wait time.Duration, end int64, began, now time.Time) {
	switch e, sc := s.entryOf(p), s.scheduler; {
	case e.signaledSince(began):
	case sc.leaseEndedSince(e.cursor(), began):
		s.signal(e, sc.limits.served, now)
	case e.state.hasDeadline():
		e.end = max(e.end, end)
		e.waitUntil(e.state, now.Add(wait), now)
	case s.counts[leased]+s.Waiting() < sc.limits.deferred:
		e.end = max(e.end, end)
		e.waitUntil(deferred, now.Add(wait), now)
	default:
		e.move(absent)
	}
}

// signaledSince reports whether an entry has become ready at t or later, and has not been leased since.
func (e *entry[T]) signaledSince(t time.Time) bool {
	return (e.state == ready || e.state == claiming) && !e.signaledAt.Before(t)
}

// entryOf returns a partition's entry, which is absent if the set does not have it.
func (s *Set[T]) entryOf(p T) *entry[T] {
	id, queue := s.scheduler.identify(p)
	if e := s.entries[id]; e != nil {
		return e
	}
	return &entry[T]{partition: p, id: id, queue: queue, set: s}
}

// signal enqueues an entry after an event that may have made messages available, and wakes a pop.
func (s *Set[T]) signal(e *entry[T], limit int, now time.Time) {
	e.signaledAt = now
	s.enqueue(e, limit)
	s.wakeOne()
}

// enqueue makes an entry ready. Without a turn, it goes behind the others, or is left to a scan if there are
// limit of them.
func (s *Set[T]) enqueue(e *entry[T], limit int) {
	if e.turn == 0 {
		if !s.hasRoom(e.queue, limit) {
			e.move(absent)
			s.drops++
			return
		}
		s.lastTurn++
		e.turn = s.lastTurn
	}
	e.written = false
	if e.state != ready {
		e.move(ready)
	}
}

// requeue puts an entry behind the ready ones.
func (s *Set[T]) requeue(e *entry[T]) {
	e.move(claiming) // out of its heap, before its key changes
	e.turn = 0
	s.enqueue(e, s.scheduler.limits.served)
}

// next returns the ready entry whose turn it is for a pop, or nil. It leaves out the skipped queues.
func (s *Set[T]) next(r *Request, skipped []int64) (first *entry[T]) {
	for queue, entries := range s.ready {
		if e := (*entries)[0]; (first == nil || e.before(first)) && !s.held(queue, r) && !slices.Contains(skipped, queue) {
			first = e
		}
	}
	return first
}

// where returns the matching entries, by id.
func (s *Set[T]) where(match func(*entry[T]) bool) (found []*entry[T]) {
	for _, e := range s.entries {
		if match(e) {
			found = append(found, e)
		}
	}
	slices.SortFunc(found, func(a, b *entry[T]) int { return cmp.Compare(a.id, b.id) })
	return found
}

// wakeOne wakes the pop that has been parked longest.
func (s *Set[T]) wakeOne() {
	if first := s.parked.Front(); first != nil {
		p := s.parked.Remove(first).(*Pop[T])
		p.state = woken
		s.scheduler.woken = append(s.scheduler.woken, p)
	}
}

// WakeAll wakes every parked pop.
func (s *Set[T]) WakeAll() {
	for s.parked.Len() > 0 {
		s.wakeOne()
	}
}
