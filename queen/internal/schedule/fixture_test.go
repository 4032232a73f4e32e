package schedule

import (
	"fmt"
	"testing"
	"time"
)

// partition is the tests' type of a partition. Its queue is its id divided by perQueue.
type partition int64

const perQueue = 1_000_000

func identify(p partition) (id, queue int64) { return int64(p), int64(p) / perQueue }

// fixture is a set and a clock, which moves with each reading.
type fixture struct {
	*Set[partition]
	t    testing.TB
	time time.Time
}

func newFixture(t testing.TB, sel Selection) *fixture {
	sel.Group = "g"
	return &fixture{Set: New(identify).NewSet(sel), t: t, time: time.Unix(1e9, 0)}
}

func (f *fixture) now() time.Time { return f.pass(time.Nanosecond) }

func (f *fixture) pass(d time.Duration) time.Time {
	f.time = f.time.Add(d)
	return f.time
}

func (f *fixture) write(partitions ...partition) {
	for _, p := range partitions {
		f.Written(p, f.now())
	}
}

// find reports a page with n partitions from first on.
func (f *fixture) find(first partition, n int) {
	for i := range partition(n) {
		f.Found(first+i, f.now(), f.now())
	}
}

func (f *fixture) pop(partitions int, wait time.Duration) *Pop[partition] {
	return f.NewPop(Request{Arrived: f.now(), Partitions: partitions, Wait: wait, LoadWait: time.Second / 4})
}

// take returns the first attempt of a new pop, or nil.
func (f *fixture) take(n int) *Attempt[partition] { return f.pop(n, 0).Next(Facts{}, f.now()).Attempt }

// lease leases up to n partitions for an hour.
func (f *fixture) lease(n int) []partition {
	a := f.take(n)
	if a == nil {
		return nil
	}
	for _, p := range a.Partitions {
		a.Leased(p, time.Hour, 0, f.now())
	}
	a.End(f.now())
	return a.Partitions
}

func (f *fixture) ack(p partition, more bool) {
	f.scheduler.LeaseEnded("g", int64(p), more, 0, f.now())
}

// wantOrder checks the ready partitions, without changing their turns.
func (f *fixture) wantOrder(when string, want ...partition) {
	f.t.Helper()
	var got []partition
	if a := f.take(100); a != nil {
		got = a.Partitions
		a.End(f.now())
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		f.t.Errorf("%s: %v are ready, want %v", when, got, want)
	}
}

func (f *fixture) want(what string, got, want any) {
	f.t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		f.t.Errorf("%s: got %v, want %v", what, got, want)
	}
}
