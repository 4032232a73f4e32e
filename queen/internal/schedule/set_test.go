package schedule

import (
	"fmt"
	"testing"
	"time"
)

// The ack that ends a lease may have read the log end before a concurrent write.
func TestWriteDuringALeaseMakesThePartitionReady(t *testing.T) {
	f := newFixture(t, Selection{})
	f.write(1, 2)
	f.lease(2)
	f.write(2)
	f.wantOrder("during the lease")
	f.ack(1, false)
	f.ack(2, false)
	f.wantOrder("after it", 2)
}

func TestPartitionThatWasNotServedKeepsItsTurn(t *testing.T) {
	f := newFixture(t, Selection{})
	f.write(5, 4, 3, 2, 1)
	a := f.take(4)
	f.write(6, 2)
	f.wantOrder("during the claim", 1, 6)
	a.Busy(5, f.now())
	a.Leased(4, time.Hour, 0, f.now())
	a.Leased(3, time.Hour, 0, f.now())
	f.ack(3, true) // released, because the response was too large
	a.Unsent(3)
	a.End(f.now())
	f.ack(4, true)
	f.wantOrder("while one is locked", 3, 2, 1, 6, 4)
	f.pass(busyFor)
	f.wantOrder("afterwards", 3, 2, 1, 6, 4, 5)
}

func TestStaleResultUndoesNoEvent(t *testing.T) {
	f := newFixture(t, Selection{})
	f.write(1, 2, 3, 4)
	slow := f.take(4)
	f.find(1, 1)
	other := f.take(1)
	f.write(2)
	f.ack(3, true)
	slow.Drained(1)
	slow.Later(2, time.Hour, 0, f.now())
	slow.Later(3, time.Hour, 0, f.now())
	slow.Drained(4)
	other.End(f.now())
	slow.End(f.now())
	f.wantOrder("after a slow claim", 1, 2, 3)

	f.lease(3)
	began := f.now()
	f.ack(1, false)
	f.FoundLater(1, time.Hour, 0, began, f.now())
	f.write(1)
	f.wantOrder("after a slow scan", 1)

	began = f.now()
	f.lease(1)
	f.Found(1, began, f.now())
	f.wantOrder("after a scan that a lease has overtaken")
}

func TestPartitionThatIsWrittenDuringEachRefusalDelaysNoOther(t *testing.T) {
	for name, refuse := range map[string]func(*Attempt[partition], time.Time){
		"drained": func(a *Attempt[partition], _ time.Time) { a.Drained(1) },
		"later":   func(a *Attempt[partition], now time.Time) { a.Later(1, time.Hour, 0, now) },
		"busy":    func(a *Attempt[partition], now time.Time) { a.Busy(1, now) },
		"paused":  func(a *Attempt[partition], _ time.Time) { a.Paused(1) },
	} {
		for _, unordered := range []bool{false, true} {
			f := newFixture(t, Selection{ByLabel: true, Unordered: unordered})
			f.write(1, perQueue)
			a := f.take(1)
			f.write(1)
			refuse(a, f.now())
			a.End(f.now())
			f.wantOrder(fmt.Sprint(name, ", unordered ", unordered), perQueue, 1)
		}
	}
}

func TestPauseDropsOnlyItsQueue(t *testing.T) {
	f := newFixture(t, Selection{ByLabel: true})
	f.write(1, perQueue, 2, 3)
	a := f.take(1)
	f.find(3, 1) // after a resumption
	a.Paused(1)
	a.End(f.now())
	f.wantOrder("after the refusal", perQueue, 3)
}

func TestConcurrentPopsPreferDifferentUnorderedPartitions(t *testing.T) {
	f := newFixture(t, Selection{Unordered: true})
	f.write(1, 2)
	a, b, c := f.take(1), f.take(1), f.take(1)
	f.want("the partitions of three pops", fmt.Sprint(a.Partitions, b.Partitions, c.Partitions), "[1] [2] [1]")
}

func TestConcurrentPopsCanShareATurn(t *testing.T) {
	f := newFixture(t, Selection{Unordered: true})
	f.write(1, 2)
	first := f.take(1)
	first.Together(1, true)
	for range togetherMax - 1 {
		f.want("a pop in the same turn", fmt.Sprint(f.take(1).Partitions), "[1]")
	}
	beyond := f.take(1)
	f.want("a pop beyond the limit", fmt.Sprint(beyond.Partitions), "[2]")
	beyond.End(f.now())
	first.Served(1)
	first.End(f.now())
	f.want("a pop after the turn", fmt.Sprint(f.take(1).Partitions), "[2]")
}

func TestConcurrentPopsShareOnlyAFewPartitions(t *testing.T) {
	f := newFixture(t, Selection{Unordered: true})
	f.find(1, 150)
	a, b, c := f.take(100), f.take(100), f.take(100)
	f.want("the partitions of three pops", fmt.Sprint(len(a.Partitions), len(b.Partitions), len(c.Partitions)), "100 50 8")
}

func TestLeaseHasOneKindAndPassesOverNoPartition(t *testing.T) {
	f := newFixture(t, Selection{ByLabel: true})
	f.SetUnordered(1, true)
	f.write(1, 2, perQueue, 3)
	f.want("the first lease", f.lease(4), "[1 2]")
	a := f.take(4)
	f.want("the second", fmt.Sprint(a.Partitions, a.Unordered), fmt.Sprint([]int{perQueue}, true))
}

func TestDeadlinesMakePartitionsReadyInTheirOrder(t *testing.T) {
	f := newFixture(t, Selection{})
	for p := range partition(5) {
		f.FoundLater(p, time.Duration(10-p)*time.Minute, 0, f.now(), f.now())
	}
	f.FoundLater(1, time.Minute, 0, f.now(), f.now())
	f.ack(3, false)
	f.pass(time.Minute / 2)
	f.wantOrder("at first")
	f.pass(8 * time.Minute)
	f.wantOrder("later", 1, 4, 2)
	f.Close()
	f.write(7)
	f.FoundLater(8, time.Minute, 0, f.now(), f.now())
	f.want("the entries of a closed set", len(f.entries)+len(f.scheduler.deadlines)+len(f.scheduler.waiting), 0)
}

func TestSetIsKeptDuringASlowJob(t *testing.T) {
	f := newFixture(t, Selection{})
	f.write(1)
	f.lease(1)
	f.want("idle during the job", f.Idle(f.pass(5*idleAfter)), false)
	f.ack(1, true)
	f.want("idle after its ack", f.Idle(f.pass(idleAfter/2)), false)
	f.want("idle later", f.Idle(f.pass(idleAfter)), true)
}

func TestWaitingPopsTryALimitedQueueOneAtATime(t *testing.T) {
	f := newFixture(t, Selection{})
	f.find(1, 9)
	waiting := f.pop(1, 0)
	var last *Attempt[partition]
	wantTries := func(when string, want int) {
		t.Helper()
		tries := 0
		for range 3 {
			if a := waiting.Next(Facts{}, f.now()).Attempt; a != nil {
				tries, last = tries+1, a
			}
		}
		f.want("the tries "+when, tries, want)
	}
	refused := f.take(1)
	refused.Limited(1, f.now())
	refused.End(f.now())
	f.scheduler.Settled("other")
	wantTries("after the refusal", 0)
	f.want("the partition of a later pop", f.take(1).Partitions, "[1]")
	f.scheduler.Settled("g")
	wantTries("after an ack", 1)
	last.End(f.now())
	wantTries("after a grant", 1)
	f.scheduler.Tick(f.pass(holdKept + LimitRecheck))
	wantTries("long after the refusal", 3)
	f.want("yields", []bool{f.TakeYield(f.now()), f.TakeYield(f.pass(yieldEvery / 2)), f.TakeYield(f.pass(yieldEvery / 2))}, "[true false true]")
}

func TestWaitingPopsAwaitARate(t *testing.T) {
	f := newFixture(t, Selection{})
	f.find(1, 20)
	refused := f.take(1)
	refused.RateLimited(1, rateRecheck/2, f.now())
	refused.End(f.now())
	later := f.NewPop(Request{Arrived: f.now(), Wait: time.Hour, Partitions: 1})
	var attempts []*Attempt[partition]
	wantTries := func(when string, want int) {
		t.Helper()
		for _, a := range attempts {
			a.End(f.now())
		}
		attempts = nil
		for range 9 {
			if a := later.Next(Facts{}, f.now()).Attempt; a != nil {
				attempts = append(attempts, a)
			}
		}
		f.want("the tries "+when, len(attempts), want)
	}
	f.scheduler.Settled("g")
	f.scheduler.Tick(f.pass(2 * LimitRecheck))
	wantTries("before the rate allows a job", 0)
	f.scheduler.Tick(f.pass(rateRecheck / 2))
	wantTries("afterwards", 1)
	wantTries("after a grant", 2)
	wantTries("after two more", 4)
	attempts[3].RateLimited(attempts[3].Partitions[0], time.Hour, f.now())
	wantTries("after another refusal", 0)
}

func TestOnlyTimeOrAnAckEndsAPartitionsLimit(t *testing.T) {
	f := newFixture(t, Selection{Unordered: true})
	f.write(1, 2, 3)
	a := f.take(3)
	f.write(1)
	f.ack(3, true)
	for _, p := range a.Partitions {
		a.PartitionLimited(p, time.Minute, f.now())
	}
	a.End(f.now())
	f.write(1, 2)
	f.wantOrder("after writes", 3)
	f.ack(2, true)
	f.wantOrder("after an ack", 3, 2)
	f.pass(time.Minute)
	f.wantOrder("after the wait", 3, 2, 1)
}

func TestAPopTriesEachLimitedQueueOnceInARound(t *testing.T) {
	for _, c := range []struct {
		call, wait time.Duration
		then       Action
	}{
		{time.Millisecond, time.Hour, Wait},
		{time.Second, 0, Scan},
		{time.Second, time.Hour, Lease}, // the first holds have opened meanwhile
	} {
		f := newFixture(t, Selection{ByLabel: true})
		f.write(1, perQueue+1, 2*perQueue+1)
		pop := f.pop(1, c.wait)
		for queue := range partition(3) {
			a := pop.Next(Facts{Fresh: true}, f.now()).Attempt
			f.want(fmt.Sprint(c, ": the partition"), a.Partitions[0], queue*perQueue+1)
			f.scheduler.Tick(f.pass(c.call))
			a.Limited(a.Partitions[0], f.now())
			a.End(f.now())
		}
		f.want(fmt.Sprint(c, ": the next step"), pop.Next(Facts{Fresh: true}, f.now()).Action, c.then)
	}
}

// BenchmarkTick measures the background's work in 100 ms with many sets, each with a parked pop and a lease.
func BenchmarkTick(b *testing.B) {
	for _, n := range []int{100, 1000, 20_000} {
		b.Run(fmt.Sprint("sets=", n), func(b *testing.B) {
			sc, now := New(identify), time.Now()
			sets := make([]*Set[partition], n)
			for i := range sets {
				sets[i] = sc.NewSet(Selection{Group: fmt.Sprint("group-", i)})
				sets[i].FoundLater(1, time.Hour, 0, now, now)
				sets[i].NewPop(Request{Arrived: now, Wait: time.Hour}).Next(Facts{Fresh: true}, now)
			}
			for b.Loop() {
				for range 5 {
					sc.Tick(now)
				}
				for _, s := range sets {
					s.NeedsPage(Scans{Began: now}, time.Second, false, now)
				}
			}
		})
	}
}
