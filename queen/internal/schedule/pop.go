package schedule

import (
	"container/list"
	"math"
	"slices"
	"time"
)

// failedMax is the number of unreadable partitions at which a pop stops trying others.
const failedMax = 256

// ScanWait is how long a pop with a shorter wait reads the pages of a scan, before it responds without messages.
// The next pop continues that scan.
const ScanWait = 2 * time.Second

// Action is what a pop does next.
type Action uint8

// The values of Action. Of the steps that the pops of a List have, the first in this order is taken.
const (
	Lease     Action = iota // try to lease from the attempt's partitions
	Check                   // read which of the attempt's partitions have messages to claim
	SendAck                 // send the ack that the pop carries
	Scan                    // read a page of a scan; call Scanned once one that began after the pop's arrival is complete
	Subscribe               // make sure that the group exists
	Wait                    // wait until the pop is woken, for at most Step.Wait; then call WaitEnded
	Respond                 // respond without messages
)

// Step is an action with its arguments.
type Step[T any] struct {
	Action  Action
	Attempt *Attempt[T]
	Wait    time.Duration
}

// Request describes a Pop.
type Request struct {
	Arrived    time.Time
	Wait       time.Duration // from its arrival
	Partitions int           // the most to lease
	// SubscribeFirst means that a new group gets only new messages, so its start cannot wait for the next scan.
	SubscribeFirst bool
	LoadWait       time.Duration // between tries of a partition that is being downloaded
	Wake           chan struct{} // for the caller of Scheduler.TakeWoken; this package does not use it

	listed bool // it is one of several in a List
}

// Facts is what the caller knows when it asks for a step.
type Facts struct {
	Fresh      bool  // the result of Set.Fresh
	Recent     bool  // the result of Scans.Recent
	Paging     bool  // a scan has more pages
	AckPending bool  // the pop carries an ack that has not been sent
	AckFrees   int64 // the id of a partition with more messages, whose lease that ack will probably end; or 0
}

type popState uint8

const (
	trying   popState = iota
	parked            // it is in its set's list
	woken             // it has been taken from that list, and its wait has not ended yet
	timedOut          // it only has to subscribe
	done
)

// Pop is one request for messages.
type Pop[T any] struct {
	set     *Set[T]
	request Request
	state   popState
	place   *list.Element // while parked

	paged, scanned, subscribed bool
	owesAttempt                bool         // it was woken, and has not looked at its set since
	slow                       bool         // see Attempt.Searching
	failed                     []T          // the partitions that it could not read
	refused                    []int64      // the queues at their lease limits, which it skips until it has tried all others
	loading                    *download[T] // the first that waits for a download
}

// download is a partition to which a pop returns regularly, so that it uses the data before the cache evicts it.
type download[T any] struct {
	partition T
	retryAt   time.Time
}

// NewPop starts a pop. End it with Leave.
func (s *Set[T]) NewPop(r Request) *Pop[T] { return &Pop[T]{set: s, request: r} }

// Wake returns the request's channel.
func (p *Pop[T]) Wake() chan struct{} { return p.request.Wake }

// Next returns the pop's next step. A pop that has read no partition successfully responds only after it has
// tried all others. A download extends the wait, since the queue is not empty.
func (p *Pop[T]) Next(f Facts, now time.Time) Step[T] {
	step := p.decide(f, now)
	p.begin(step.Action)
	return step
}

// decide returns the pop's next step. Only a step with an attempt has begun then; for the others, call begin.
func (p *Pop[T]) decide(f Facts, now time.Time) Step[T] {
	s := p.set
	if p.state == timedOut {
		return Step[T]{Action: Subscribe}
	}
	if p.state == done || len(p.failed) >= failedMax {
		return Step[T]{Action: Respond}
	}
	step := p.tryReady(f, now)
	if step.Attempt != nil {
		return step
	}
	reopened := p.refused != nil && s.next(&p.request, nil) != nil
	p.refused = nil
	left, failing := p.request.Wait-now.Sub(p.request.Arrived), len(p.failed) > 0
	// A scan of a single queue could only add to the partitions that its hold keeps from the pop.
	saturated := !s.selection.ByLabel && s.Ready() > 0
	overdue := p.paged && f.Paging && left <= 0 && now.Sub(p.request.Arrived) >= ScanWait
	switch {
	case f.AckPending:
		return Step[T]{Action: SendAck}
	case !p.scanned && (left <= 0 || failing || !f.Fresh) && !saturated && !overdue:
		return Step[T]{Action: Scan}
	case !p.subscribed && (left <= 0 || p.request.SubscribeFirst):
		return Step[T]{Action: Subscribe}
	case failing:
		return Step[T]{Action: Respond}
	case p.loading != nil:
		left = p.request.LoadWait
	case left < Backoff: // it must not report an empty queue because of an earlier pop's failure
		ended := s.endBackoff(now)
		if ended {
			return p.decide(f, now)
		}
	}
	if left <= 0 {
		return Step[T]{Action: Respond}
	}
	if reopened { // that hold will wake no pop
		return p.decide(f, now)
	}
	return Step[T]{Action: Wait, Wait: left}
}

// begin records that the pop takes a step.
func (p *Pop[T]) begin(action Action) {
	switch {
	case action == Scan:
		p.paged = true
	case action == Subscribe && p.state == timedOut:
		p.state = done
	case action == Subscribe:
		p.subscribed = true
	case action == Wait:
		p.state, p.place = parked, p.set.parked.PushBack(p)
	}
}

// tryReady starts the pop's next attempt. The step has none if there is nothing to try.
func (p *Pop[T]) tryReady(f Facts, now time.Time) Step[T] {
	p.set.scheduler.promoteDue(now)
	p.owesAttempt = false
	a := p.take(f, now)
	if a != nil && a.checking {
		return Step[T]{Action: Check, Attempt: a}
	}
	return Step[T]{Action: Lease, Attempt: a}
}

// overlapMax limits an attempt's partitions if other pops are trying them too, as they may in an unordered group.
// Most of those are drained by the time that it reaches them.
const overlapMax = 8

// take starts the pop's next attempt, or returns nil if it has nothing to try.
func (p *Pop[T]) take(f Facts, now time.Time) *Attempt[T] {
	s := p.set
	if d := p.loading; d != nil && !now.Before(d.retryAt) {
		p.loading = nil
		return p.Try([]T{d.partition}, now)
	}
	if s.next(&p.request, p.refused) == nil {
		return p.takeFreed(f, now)
	}
	size := s.check.start(s.Ready())
	if size > 0 {
		return p.startCheck(size, now)
	}
	// A lease has one kind, and a partition of the other is not passed over.
	var taken []*entry[T]
	for len(taken) < p.request.Partitions {
		e := s.next(&p.request, p.refused)
		if e == nil || len(taken) > 0 && s.isUnordered(e.queue) != s.isUnordered(taken[0].queue) {
			break
		}
		if e.attempts > 0 && len(taken) >= overlapMax {
			break
		}
		if p.hasFailed(e) {
			e.backOff(now)
			continue
		}
		e.move(claiming)
		taken = append(taken, e)
	}
	if len(taken) == 0 {
		return p.takeFreed(f, now)
	}
	if s.Ready() > 0 {
		s.wakeOne()
	}
	return p.start(taken, now)
}

func (p *Pop[T]) hasFailed(e *entry[T]) bool {
	return slices.ContainsFunc(p.failed, func(partition T) bool {
		id, _ := p.set.scheduler.identify(partition)
		return id == e.id
	})
}

// takeFreed tries the partition that the pop's own ack frees, so that both share a commit.
func (p *Pop[T]) takeFreed(f Facts, now time.Time) *Attempt[T] {
	e := p.set.entries[f.AckFrees]
	if !f.AckPending || e == nil || !e.state.hasDeadline() || p.set.isUnordered(e.queue) {
		return nil
	}
	return p.start([]*entry[T]{e}, now)
}

// Try starts an attempt on partitions of one kind, out of turn.
func (p *Pop[T]) Try(partitions []T, now time.Time) *Attempt[T] {
	taken := make([]*entry[T], len(partitions))
	for i, partition := range partitions {
		taken[i] = p.set.entryOf(partition)
		p.set.enqueue(taken[i], math.MaxInt)
		taken[i].move(claiming)
	}
	return p.start(taken, now)
}

func (p *Pop[T]) start(taken []*entry[T], now time.Time) *Attempt[T] {
	a := &Attempt[T]{pop: p, began: now, Unordered: p.set.isUnordered(taken[0].queue)}
	for _, e := range taken {
		a.add(e)
		if len(a.candidates) == 1 || e.queue != a.candidates[len(a.candidates)-2].queue {
			p.set.closeHold(e.queue, now)
		}
		if a.Unordered {
			e.attempts++
			e.move(ready)
		}
	}
	return a
}

// startCheck returns an attempt on the next partitions that leaves them ready.
func (p *Pop[T]) startCheck(size int, now time.Time) *Attempt[T] {
	a := &Attempt[T]{pop: p, began: now, checking: true}
	for e := p.set.next(&p.request, p.refused); e != nil && len(a.candidates) < size; e = p.set.next(&p.request, p.refused) {
		e.move(claiming)
		a.add(e)
	}
	for _, c := range a.candidates {
		c.move(ready)
	}
	return a
}

// Scanned reports that the set has all partitions that had messages to claim when the pop arrived.
func (p *Pop[T]) Scanned() { p.scanned = true }

// WaitEnded reports that the pop was woken, or else that its wait has timed out.
func (p *Pop[T]) WaitEnded(wasWoken bool) {
	if wasWoken || p.loading != nil {
		p.unpark(trying)
	} else {
		p.unpark(timedOut)
	}
}

// unpark ends a wait, if there is one. A woken pop that will try nothing passes its wake-up on.
func (p *Pop[T]) unpark(to popState) {
	switch {
	case p.state == parked:
		p.set.parked.Remove(p.place)
	case p.state == woken:
		p.owesAttempt = true
	}
	p.state = to
	if to != trying {
		p.passWakeUpOn()
	}
}

func (p *Pop[T]) passWakeUpOn() {
	if p.owesAttempt && p.set.Ready() > 0 {
		p.set.wakeOne()
	}
	p.owesAttempt = false
}

// Leave ends the pop. If it has failed, its unreadable partitions become ready again, so that the next pop does not
// report an empty queue.
func (p *Pop[T]) Leave(failed bool, now time.Time) {
	s := p.set
	p.unpark(done)
	s.usedAt = now
	if failed {
		for _, partition := range p.failed {
			s.signal(s.entryOf(partition), s.scheduler.limits.served, now)
		}
	}
}
