package schedule

import (
	"slices"
	"time"
)

// listedFor is how long a set without ready partitions stays awaited after a List of several has named it. Such pops do
// not park while a later set has messages, but must still learn of new ones in the earlier sets.
const listedFor = 2 * time.Second

// List is one request for messages from the first of several sets that has any. It has a Pop in each set.
type List[T any] struct {
	pops  []*Pop[T]
	steps []Step[T] // of each pop; scratch space of Next
	of    []int     // the result of Next
}

// NewList starts a request in different sets, which are in order of priority. Their requests must have the same
// arrival, wait and channel. End it with Leave.
func NewList[T any](pops []*Pop[T]) *List[T] {
	for _, p := range pops {
		p.request.listed = len(pops) > 1
	}
	return &List[T]{pops: pops, steps: make([]Step[T], len(pops))}
}

// Next returns the next step, and the indexes of the pops that it is for. A step with an attempt is for one pop. The
// indexes are valid until the next call. facts returns what the caller knows about a pop's set.
func (l *List[T]) Next(facts func(i int) Facts, now time.Time) (step Step[T], of []int) {
	l.of = l.of[:0]
	if len(l.pops) > 1 {
		step = l.nextByPriority(facts, now)
	}
	if len(l.of) == 0 {
		step = l.nextWithoutMessages(facts, now)
	}
	l.passWakeUpsOn()
	return step, l.of
}

// nextByPriority finds the first set with a ready partition. It trusts a recent scan, so that the empty sets before it
// cost no query. It leaves l.of empty if there is no step.
func (l *List[T]) nextByPriority(facts func(int) Facts, now time.Time) Step[T] {
	for i, p := range l.pops {
		if p.state == trying && !p.paged && p.set.Ready() == 0 && !facts(i).Recent {
			p.paged, l.of = true, append(l.of, i)
		}
	}
	if len(l.of) > 0 {
		return Step[T]{Action: Scan}
	}
	for i, p := range l.pops {
		if p.state != trying || p.slow || len(p.failed) >= failedMax {
			continue
		}
		step := p.tryReady(facts(i), now)
		if step.Attempt != nil {
			l.of = append(l.of, i)
			return step
		}
	}
	return Step[T]{}
}

// nextWithoutMessages takes the most urgent of the pops' own steps, for all that have it.
func (l *List[T]) nextWithoutMessages(facts func(int) Facts, now time.Time) Step[T] {
	first := Step[T]{Action: Respond}
	for i, p := range l.pops {
		step := p.decide(facts(i), now)
		if step.Attempt != nil {
			l.of = append(l.of, i)
			return step
		}
		if step.Action < first.Action || step.Action == first.Action && step.Wait < first.Wait {
			first = step
		}
		l.steps[i] = step
	}
	for i, p := range l.pops {
		if l.steps[i].Action == first.Action {
			p.begin(first.Action)
			l.of = append(l.of, i)
		}
	}
	return first
}

// passWakeUpsOn wakes another pop in each set that has woken this request, which now tries another set.
func (l *List[T]) passWakeUpsOn() {
	for _, p := range l.pops {
		p.passWakeUpOn()
	}
}

// WaitEnded reports that the request was woken, or else that its wait has timed out.
func (l *List[T]) WaitEnded(wasWoken bool) {
	again := wasWoken || slices.ContainsFunc(l.pops, func(p *Pop[T]) bool { return p.loading != nil })
	for _, p := range l.pops {
		if p.state == parked || p.state == woken {
			p.WaitEnded(again)
		}
	}
}

// Leave ends the request, like Pop.Leave.
func (l *List[T]) Leave(failed bool, now time.Time) {
	for _, p := range l.pops {
		p.Leave(failed, now)
		if p.request.listed && p.set.Ready() == 0 {
			p.set.listedAt = now
		}
	}
}
