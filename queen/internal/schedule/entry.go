package schedule

import (
	"cmp"
	"container/heap"
	"slices"
	"time"
)

// state is the state of a partition in a set. The package comment describes each.
type state uint8

const (
	absent state = iota
	ready
	claiming
	leased
	deferred
	limited
	backedOff
	stateCount
)

// hasDeadline reports whether a partition in this state becomes ready at a set time.
func (st state) hasDeadline() bool {
	return st == leased || st == deferred || st == limited || st == backedOff
}

// entry is a partition in a set.
type entry[T any] struct {
	partition T
	id, queue int64
	set       *Set[T]
	state     state
	index     int // in the heap of its state

	turn       uint64    // its place among the ready ones; 0 once it is used up
	attempts   int       // the pops that are trying it while it stays ready
	together   bool      // see Attempt.Together
	signaledAt time.Time // of the last event that may have made messages available

	deadline time.Time
	leasedAt time.Time // when it was last leased through this set
	seenAt   time.Time // when a query last confirmed the deadline
	end      int64     // the log's end is at least this; 0 if no query has found it
	written  bool      // since it was last ready
}

func (e *entry[T]) cursor() cursor { return cursor{e.set.selection.Group, e.id} }

// before orders the entries of one heap. Concurrent pops prefer different partitions of an unordered group.
func (e *entry[T]) before(other *entry[T]) bool {
	if e.state == ready {
		return cmp.Or(cmp.Compare(e.load(), other.load()), cmp.Compare(e.turn, other.turn)) < 0
	}
	return e.deadline.Before(other.deadline)
}

// togetherMax is the number of pops that try a partition together before the next prefers another.
const togetherMax = 16

func (e *entry[T]) load() int {
	if e.together {
		return e.attempts / togetherMax
	}
	return e.attempts
}

// move changes an entry's state. It is the only function that updates the indexes of entries.
func (e *entry[T]) move(to state) {
	s, key := e.set, e.cursor()
	if s.closed {
		to = absent
	}
	switch {
	case e.state == ready:
		heap.Remove(s.ready[e.queue], e.index)
		if s.ready[e.queue].Len() == 0 {
			delete(s.ready, e.queue)
		}
	case e.state.hasDeadline():
		heap.Remove(&s.scheduler.deadlines, e.index)
		s.scheduler.waiting[key] = slices.DeleteFunc(s.scheduler.waiting[key], func(other *entry[T]) bool { return other == e })
		if len(s.scheduler.waiting[key]) == 0 {
			delete(s.scheduler.waiting, key)
		}
	}
	s.counts[e.state]--
	s.counts[to]++
	e.state = to
	switch {
	case to == absent:
		delete(s.entries, e.id)
		return
	case to == ready:
		if s.ready[e.queue] == nil {
			s.ready[e.queue] = &entryHeap[T]{}
		}
		heap.Push(s.ready[e.queue], e)
	case to.hasDeadline():
		heap.Push(&s.scheduler.deadlines, e)
		s.scheduler.waiting[key] = append(s.scheduler.waiting[key], e)
	}
	s.entries[e.id] = e
}

// waitUntil moves an entry to a state with a deadline, which uses up its turn.
func (e *entry[T]) waitUntil(to state, deadline, now time.Time) {
	e.move(claiming) // out of its heap, before its key changes
	e.turn, e.deadline, e.seenAt = 0, deadline, now
	e.move(to)
}

// reorder changes an entry's turn or its count of attempts.
func (e *entry[T]) reorder(turn uint64, attempts int) {
	e.turn, e.attempts = turn, attempts
	if e.state == ready {
		heap.Fix(e.set.ready[e.queue], e.index)
	}
}

// entryHeap is a min-heap of entries, by their method before.
type entryHeap[T any] []*entry[T]

// Len, Less, Swap, Push and Pop implement heap.Interface.
func (h *entryHeap[T]) Len() int           { return len(*h) }
func (h *entryHeap[T]) Less(i, j int) bool { return (*h)[i].before((*h)[j]) }

func (h *entryHeap[T]) Swap(i, j int) {
	a, b := (*h)[i], (*h)[j]
	(*h)[i], (*h)[j], a.index, b.index = b, a, j, i
}

func (h *entryHeap[T]) Push(x any) {
	e := x.(*entry[T])
	e.index, *h = len(*h), append(*h, e)
}

func (h *entryHeap[T]) Pop() any {
	last := len(*h) - 1
	e := (*h)[last]
	(*h)[last], *h = nil, (*h)[:last]
	return e
}
