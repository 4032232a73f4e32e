package schedule

import (
	"maps"
	"time"
)

// SQL refuses the claims of a group that has leased as much as its queue allows, or has reached its rate. That holds
// for all of the queue's partitions, so one refusal keeps a set from trying the others.

// Intervals under a limit.
const (
	LimitRecheck = 50 * time.Millisecond // until a waiting pop tries again, unless this broker takes an ack
	rateRecheck  = time.Second           // the same at most under a rate, which may be raised meanwhile
	holdKept     = 2 * rateRecheck       // after the last refusal
	yieldEvery   = time.Second
)

// hold keeps a set's pops away from a queue whose lease limit or rate is reached. It binds only the pops that
// arrived before the refused claim began, because another broker may have taken an ack since. Those try
// again one at a time, so that waiting costs the same for any number of them.
//
// No ack ends the wait for a rate, so that also binds the later pops that can wait. Each attempt that it does not refuse
// lets two others try, until as many do so at once as the rate needs.
//
// A hold binds every List of several sets. Otherwise each of its limited queues would add a refused claim to each pop of a later one.
type hold struct {
	began time.Time // of the refused claim
	open  int       // how many pops may try
	until time.Time // when it opens by itself
	rate  bool      // no ack opens it
}

func (s *Set[T]) addHold(queue int64, h hold) {
	if s.holds == nil {
		s.holds = map[int64]*hold{}
	}
	if was := s.holds[queue]; was == nil || h.began.After(was.began) {
		s.holds[queue] = &h
	}
	s.scheduler.holding[s] = struct{}{}
}

// held reports whether a pop must leave a queue alone.
func (s *Set[T]) held(queue int64, r *Request) bool {
	h := s.holds[queue]
	return h != nil && h.open == 0 && (r.listed || h.began.After(r.Arrived) || h.rate && r.Wait > rateRecheck)
}

// closeHold keeps the other waiting pops from a queue that one is about to try.
func (s *Set[T]) closeHold(queue int64, now time.Time) {
	if h := s.holds[queue]; h != nil && h.open > 0 {
		h.open, h.until = h.open-1, now.Add(LimitRecheck)
	}
}

// openHolds opens the holds that match, and wakes a pop for each.
func (s *Set[T]) openHolds(match func(*hold) bool) {
	for _, h := range s.holds {
		if h.open == 0 && match(h) {
			h.open = 1
			s.wakeOne()
		}
	}
}

// widenRateHold lets further pops try a queue whose rate has not refused an attempt.
func (s *Set[T]) widenRateHold(h *hold) {
	h.open += 2
	s.wakeOne()
	s.wakeOne()
}

// ageHolds opens the holds that are due, and ends the old ones.
func (sc *Scheduler[T]) ageHolds(now time.Time) {
	for s := range sc.holding {
		s.openHolds(func(h *hold) bool { return !h.until.After(now) })
		maps.DeleteFunc(s.holds, func(_ int64, h *hold) bool { return h.open > 0 && now.Sub(h.began) > holdKept })
		if len(s.holds) == 0 {
			delete(sc.holding, s)
		}
	}
}

// Holding reports whether any set has met a lease limit recently. Otherwise Settled has no effect.
func (sc *Scheduler[T]) Holding() bool { return len(sc.holding) > 0 }

// Settled reports that a group has fewer messages leased.
func (sc *Scheduler[T]) Settled(group string) {
	for s := range sc.holding {
		if s.selection.Group == group {
			s.openHolds(func(h *hold) bool { return !h.rate })
		}
	}
}

// TakeYield reports true once per yieldEvery. Under a lease limit, a worker that pops right after its ack would
// always get back the room that it has freed. So that pop should wait until the refused ones have tried again.
func (s *Set[T]) TakeYield(now time.Time) bool {
	if now.Before(s.nextYield) {
		return false
	}
	s.nextYield = now.Add(yieldEvery)
	return true
}
