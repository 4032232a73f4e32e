package schedule

import (
	"testing"
	"time"
)

// lists is some sets of one scheduler. Set i has the partitions of queue i.
type lists struct {
	*fixture
	sets  []*Set[partition]
	facts []Facts
}

func newLists(t *testing.T, n int) *lists {
	l := &lists{fixture: newFixture(t, Selection{})}
	for range n {
		l.sets, l.facts = append(l.sets, l.scheduler.NewSet(Selection{Group: "g"})), append(l.facts, Facts{Fresh: true, Recent: true})
	}
	return l
}

func (l *lists) write(queues ...int) {
	for _, q := range queues {
		l.sets[q].Written(partition(q*perQueue), l.now())
	}
}

func (l *lists) list(wait time.Duration) *List[partition] {
	r := Request{Arrived: l.now(), Partitions: 1, Wait: wait, LoadWait: time.Second / 4}
	var pops []*Pop[partition]
	for _, s := range l.sets {
		pops = append(pops, s.NewPop(r))
	}
	return NewList(pops)
}

func (l *lists) next(list *List[partition], action Action, of ...int) Step[partition] {
	l.t.Helper()
	step, got := list.Next(func(i int) Facts { return l.facts[i] }, l.now())
	if step.Action != action {
		l.t.Fatalf("action %d for the sets %v, want %d for %v", step.Action, got, action, of)
	}
	l.want("sets of the step", got, of)
	return step
}

func TestListTakesTheFirstSetWithMessages(t *testing.T) {
	l := newLists(t, 3)
	l.write(2, 1)
	list := l.list(0)
	a := l.next(list, Lease, 1).Attempt
	a.Drained(a.Partitions[0])
	a.End(l.now())
	l.next(list, Lease, 2).Attempt.End(l.now())
	l.write(0)
	l.next(list, Lease, 0)
}

func TestListScansUnknownSetsBeforeItPassesOverThem(t *testing.T) {
	l := newLists(t, 4)
	l.facts[0].Recent, l.facts[1].Recent, l.facts[3].Recent = false, false, false
	l.write(1)
	list := l.list(0)
	l.next(list, Scan, 0, 3)
	l.next(list, Lease, 1) // one page is enough, even of a long scan
}

func TestListRespondsOnlyAfterAScanOfEverySet(t *testing.T) {
	l := newLists(t, 2)
	list := l.list(0)
	l.next(list, Scan, 0, 1)
	list.pops[0].Scanned()
	l.next(list, Scan, 1)
	list.pops[1].Scanned()
	l.next(list, Subscribe, 0, 1)
	l.next(list, Respond, 0, 1)
}

func TestListWaitsInAllSets(t *testing.T) {
	l := newLists(t, 2)
	list := l.list(time.Minute)
	l.next(list, Wait, 0, 1)
	l.write(1)
	l.want("woken", len(l.scheduler.TakeWoken()), 1)
	list.WaitEnded(true)
	l.want("parked", l.sets[0].Parked(), 0)
	a := l.next(list, Lease, 1).Attempt
	a.Drained(a.Partitions[0])
	a.End(l.now())
	l.next(list, Wait, 0, 1)
	list.WaitEnded(false)
	l.next(list, Subscribe, 0, 1)
	l.next(list, Respond, 0, 1)
}

func TestListPassesOnAWakeUpThatItDoesNotUse(t *testing.T) {
	l := newLists(t, 2)
	first, second := l.list(time.Minute), l.sets[1].NewPop(Request{Arrived: l.now(), Partitions: 1, Wait: time.Minute})
	l.next(first, Wait, 0, 1)
	second.Next(Facts{Fresh: true}, l.now())
	l.write(1, 0)
	l.want("woken by the writes", len(l.scheduler.TakeWoken()), 2)
	first.WaitEnded(true)
	l.next(first, Lease, 0)
	if woken := l.scheduler.TakeWoken(); len(woken) != 1 || woken[0] != second {
		t.Errorf("woken: %v, want the other pop of the second set", woken)
	}
}

func TestListKeepsEarlierSetsAwaited(t *testing.T) {
	l := newLists(t, 2)
	l.write(1)
	list := l.list(0)
	l.next(list, Lease, 1).Attempt.End(l.now())
	list.Leave(false, l.now())
	l.want("the empty set is scanned", l.sets[0].NeedsPage(Scans{}, time.Second, false, l.now()), true)
	l.want("the other is awaited", l.sets[1].Awaited(l.now()), false)
	l.want("awaited without pops", l.sets[0].Awaited(l.pass(listedFor)), false)
}

func TestQueueThatCannotServeDoesNotDelayLaterOnes(t *testing.T) {
	for name, refuse := range map[string]func(*Attempt[partition], time.Time){
		"lease limit": func(a *Attempt[partition], now time.Time) { a.Limited(0, now) },
		"rate":        func(a *Attempt[partition], now time.Time) { a.RateLimited(0, time.Hour, now) },
		"unreadable":  func(a *Attempt[partition], now time.Time) { a.Unreadable(0, false, now) },
		"download":    func(a *Attempt[partition], now time.Time) { a.Unreadable(0, true, now) },
	} {
		t.Run(name, func(t *testing.T) {
			l := newLists(t, 2)
			l.write(0, 1)
			list := l.list(0)
			a := l.next(list, Lease, 0).Attempt
			refuse(a, l.now())
			a.End(l.now())
			l.next(list, Lease, 1).Attempt.End(l.now())
			list.Leave(false, l.now())
			l.next(l.list(0), Lease, 1)
		})
	}
}

func TestListSearchesPastWaitingKeysOnlyWhenOthersAreEmpty(t *testing.T) {
	l := newLists(t, 2)
	l.write(0, 1)
	list := l.list(0)
	a := l.next(list, Lease, 0).Attempt
	a.Searching()
	a.End(l.now())
	a = l.next(list, Lease, 1).Attempt
	a.Drained(a.Partitions[0])
	a.End(l.now())
	l.next(list, Lease, 0)
}
