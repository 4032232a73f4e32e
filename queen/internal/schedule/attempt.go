package schedule

import (
	"math"
	"slices"
	"time"
)

const (
	busyFor = 5 * time.Millisecond // until a partition whose cursor was locked is tried again
	// Backoff is how long a set's pops skip a partition that could not be read.
	Backoff = time.Second
)

// Attempt is one try of some partitions. Report what the SQL calls find, and then call End. A partition
// without a report keeps its turn.
type Attempt[T any] struct {
	Partitions []T // in turn order
	Unordered  bool

	pop        *Pop[T]
	began      time.Time
	candidates []candidate[T]
	checking   bool // it only reads
	served     bool
	misses     int // the partitions that had nothing to claim
	unreadable []T
}

// candidate is a partition as an attempt took it.
type candidate[T any] struct {
	*entry[T]
	hadTurn uint64
}

func (a *Attempt[T]) add(e *entry[T]) {
	a.Partitions, a.candidates = append(a.Partitions, e.partition), append(a.candidates, candidate[T]{e, e.turn})
}

// Leased reports that an ordered group has leased a partition for d. end is how far the claim found the log to
// reach, which covers the writes that were reported so far.
func (a *Attempt[T]) Leased(p T, d time.Duration, end int64, now time.Time) {
	e := a.pop.set.entryOf(p)
	e.waitUntil(leased, now.Add(d), now)
	e.leasedAt, e.end, e.written, a.served = now, end, false, true
}

// Served reports that an unordered group has leased messages from a partition, which may have more.
func (a *Attempt[T]) Served(p T) {
	a.served = true
	a.pop.set.requeue(a.pop.set.entryOf(p))
}

// Searching reports that the attempt has only read past messages that must wait. That may take many more attempts, so a
// List then tries its other sets first.
func (a *Attempt[T]) Searching() { a.pop.slow = true }

// Together reports whether concurrent pops should share a partition's next turn. That pays if it has messages for
// all, and cannot share a commit with other partitions.
func (a *Attempt[T]) Together(p T, together bool) {
	if e := a.pop.set.entryOf(p); e.together != together {
		e.together = together
		e.reorder(e.turn, e.attempts)
	}
}

// Unsent reports that the attempt has released a partition again, to fit the response. It gets its turn back.
func (a *Attempt[T]) Unsent(p T) {
	e := a.pop.set.entryOf(p)
	at := slices.IndexFunc(a.candidates, func(c candidate[T]) bool { return c.id == e.id })
	if e.state == ready && a.candidates[at].hadTurn != 0 {
		e.reorder(a.candidates[at].hadTurn, e.attempts)
	}
}

// Drained reports that a partition has no more messages to claim.
func (a *Attempt[T]) Drained(p T) {
	a.misses++
	a.remove(a.pop.set.entryOf(p))
	a.requeueStale(p)
}

// remove drops an entry that has nothing to claim, unless a later event says otherwise.
func (a *Attempt[T]) remove(e *entry[T]) {
	if !e.state.hasDeadline() && !e.signaledSince(a.began) {
		e.move(absent)
	}
}

// requeueStale ends the turn of a partition whose refusal was stale. If it kept its place, writes during each
// claim would keep the pop from the others.
func (a *Attempt[T]) requeueStale(p T) {
	if e := a.pop.set.entryOf(p); e.state == ready || e.state == claiming {
		a.pop.set.requeue(e)
	}
}

// Later reports that a partition is leased or delayed for wait. end is the log's end, or 0.
func (a *Attempt[T]) Later(p T, wait time.Duration, end int64, now time.Time) {
	a.misses++
	a.pop.set.FoundLater(p, wait, end, a.began, now)
	a.requeueStale(p)
}

// Busy reports that another call had locked a partition.
func (a *Attempt[T]) Busy(p T, now time.Time) {
	if a.pop.set.entryOf(p).state != leased { // otherwise that call was a claim of this set
		a.pop.set.FoundLater(p, busyFor, 0, a.began, now)
		a.requeueStale(p)
	}
}

// Limited reports that the group has reached the lease limit of a partition's queue.
func (a *Attempt[T]) Limited(p T, now time.Time) {
	a.hold(p, hold{began: a.began, until: now.Add(LimitRecheck)})
}

// RateLimited reports that the rate of a partition's queue allows the group's next job only after wait.
func (a *Attempt[T]) RateLimited(p T, wait time.Duration, now time.Time) {
	a.hold(p, hold{began: a.began, until: now.Add(min(wait, rateRecheck)), rate: true})
}

// PartitionLimited reports that a partition's own limit is reached for wait, or until a lease ends there. Unlike
// after Later, a write does not make it ready.
func (a *Attempt[T]) PartitionLimited(p T, wait time.Duration, now time.Time) {
	s := a.pop.set
	e, sc := s.entryOf(p), s.scheduler
	switch {
	case e.state == leased: // by another pop meanwhile
	case sc.leaseEndedSince(e.cursor(), a.began), e.signaledSince(a.began) && sc.leaseEndHidden(e.cursor(), a.began):
		s.signal(e, sc.limits.served, now)
		a.requeueStale(p)
	case e.state.hasDeadline() || s.counts[leased]+s.Waiting() < sc.limits.deferred:
		e.waitUntil(limited, now.Add(wait), now)
	default:
		e.move(absent)
	}
}

func (a *Attempt[T]) hold(p T, h hold) {
	_, queue := a.pop.set.scheduler.identify(p)
	a.pop.set.addHold(queue, h)
	if !slices.Contains(a.pop.refused, queue) {
		a.pop.refused = append(a.pop.refused, queue)
	}
}

// Paused reports that the group is paused in a partition's queue. That drops the queue's ready partitions.
// Scans omit the queue until the group is resumed, and then find them again.
func (a *Attempt[T]) Paused(p T) {
	s := a.pop.set
	refused := s.entryOf(p)
	dropped := []*entry[T]{refused}
	if entries := s.ready[refused.queue]; entries != nil {
		dropped = append(dropped, *entries...)
	}
	for _, e := range dropped {
		a.remove(e)
	}
	a.requeueStale(p)
}

// Unreadable reports that a partition's messages could not be read. loading means that they are being downloaded.
// It changes only the attempt and its pop, so it may be called beside other pops' events.
func (a *Attempt[T]) Unreadable(p T, loading bool, now time.Time) {
	a.unreadable = append(a.unreadable, p)
	switch pop := a.pop; {
	case !loading:
		pop.failed = append(pop.failed, p)
	case pop.loading == nil:
		pop.loading = &download[T]{p, now.Add(pop.request.LoadWait)}
	}
}

// End ends the attempt. Call it once, after releasing the partitions that were not sent.
func (a *Attempt[T]) End(now time.Time) {
	s := a.pop.set
	if a.checking {
		s.check.ended(len(a.candidates), a.misses)
		return
	}
	for _, c := range a.candidates {
		if a.Unordered {
			c.reorder(c.turn, c.attempts-1)
		} else if c.state == claiming {
			s.enqueue(c.entry, math.MaxInt)
		}
		if e := s.entries[c.id]; e != nil && e.state == ready {
			s.wakeOne()
		}
	}
	for _, p := range a.unreadable {
		s.entryOf(p).backOff(now)
	}
	if a.served {
		s.servedAt, s.check.misses = now, 0
		s.servedSincePage++
	} else {
		s.check.misses += a.misses
	}
	// Where the attempt was not refused, the next waiting pop may try. It has shown nothing about other queues.
	passed := func(h *hold) bool {
		return h.began.Before(a.began) && slices.ContainsFunc(a.candidates, func(c candidate[T]) bool { return s.holds[c.queue] == h })
	}
	for _, h := range s.holds {
		if h.rate && passed(h) {
			s.widenRateHold(h)
		}
	}
	s.openHolds(passed)
}

func (e *entry[T]) backOff(now time.Time) { e.waitUntil(backedOff, now.Add(Backoff), now) }

// endBackoff makes the partitions ready that earlier pops could not read, and reports whether there were any.
func (s *Set[T]) endBackoff(now time.Time) bool {
	if s.counts[backedOff] == 0 {
		return false
	}
	for _, e := range s.where(func(e *entry[T]) bool { return e.state == backedOff }) {
		s.signal(e, s.scheduler.limits.served, now)
	}
	return true
}
