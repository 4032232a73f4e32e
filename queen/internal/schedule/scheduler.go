package schedule

import (
	"slices"
	"time"
)

// leaseEndsMax is the number of recent lease ends that a Scheduler remembers.
const leaseEndsMax = 1024

// Scheduler has the sets of one broker, and takes the events that may concern several. T is the caller's
// type of a partition. Nothing in this package is safe for concurrent use.
type Scheduler[T any] struct {
	identify func(T) (id, queue int64)
	limits   limits

	deadlines entryHeap[T]           // of all sets, so that Tick need not visit each
	waiting   map[cursor][]*entry[T] // the same entries, for the end of a lease
	holding   map[*Set[T]]struct{}   // the sets that have holds
	leaseEnds [leaseEndsMax]leaseEnd // by partition id; a collision leaves the repair to the next scan
	woken     []*Pop[T]
}

// cursor identifies a group's progress in a partition.
type cursor struct {
	group     string
	partition int64
}

// leaseEnd records when a lease last ended, for the queries in flight.
type leaseEnd struct {
	cursor
	at time.Time
}

// New returns a Scheduler without sets. identify returns the ids of a partition and of its queue.
func New[T any](identify func(T) (id, queue int64)) *Scheduler[T] {
	return &Scheduler[T]{identify: identify, limits: defaultLimits, waiting: map[cursor][]*entry[T]{}, holding: map[*Set[T]]struct{}{}}
}

// TakeWoken returns the parked pops that the events since the last call have woken. It returns a pop once per wait.
func (sc *Scheduler[T]) TakeWoken() (woken []*Pop[T]) {
	woken, sc.woken = sc.woken, nil
	return woken
}

// Tick reports that time has passed. Its interval is the resolution of deadlines for parked pops.
func (sc *Scheduler[T]) Tick(now time.Time) {
	sc.promoteDue(now)
	sc.ageHolds(now)
}

func (sc *Scheduler[T]) promoteDue(now time.Time) {
	for len(sc.deadlines) > 0 && !sc.deadlines[0].deadline.After(now) {
		e := sc.deadlines[0]
		e.set.signal(e, sc.limits.served, now)
	}
}

// Leased returns a partition whose end of a lease some set awaits, and the highest log end that a query has
// found there. That is 0 if none has.
func (sc *Scheduler[T]) Leased(group string, id int64) (partition T, end int64, ok bool) {
	for _, e := range sc.waiting[cursor{group, id}] {
		partition, end, ok = e.partition, max(end, e.end), true
	}
	return partition, end, ok
}

// LeaseEnded reports the end of a group's lease. The partition is ready after delay, if it has more messages
// or was written during the lease.
func (sc *Scheduler[T]) LeaseEnded(group string, id int64, more bool, delay time.Duration, now time.Time) {
	key := cursor{group, id}
	sc.leaseEnds[uint64(id)%leaseEndsMax] = leaseEnd{key, now}
	for _, e := range slices.Clone(sc.waiting[key]) {
		if e.state == leased {
			e.set.usedAt = now
		}
		switch {
		case !more && !e.written:
			e.move(absent)
		case delay > 0:
			e.waitUntil(deferred, now.Add(delay), now)
		default:
			e.set.signal(e, sc.limits.served, now)
		}
	}
}

// leaseEndedSince reports whether a lease is known to have ended at t or later.
func (sc *Scheduler[T]) leaseEndedSince(key cursor, t time.Time) bool {
	end := &sc.leaseEnds[uint64(key.partition)%leaseEndsMax]
	return end.cursor == key && !end.at.Before(t)
}

// leaseEndHidden reports whether another lease has ended at t or later, and has taken the place in leaseEnds.
func (sc *Scheduler[T]) leaseEndHidden(key cursor, t time.Time) bool {
	end := &sc.leaseEnds[uint64(key.partition)%leaseEndsMax]
	return end.cursor != key && !end.at.Before(t)
}
