package writer

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"queenmq/queen/queentype"
)

// A flush that gets no slot by its deadline fails with ErrUnavailable, or with
// ErrOutcomeUnknown if an earlier attempt may have committed.
func TestIsolatedFlushWaitsUntilItsDeadline(t *testing.T) {
	t.Parallel()
	for unknown, want := range map[bool]error{false: queentype.ErrUnavailable, true: queentype.ErrOutcomeUnknown} {
		synctest.Test(t, func(t *testing.T) {
			w := &Writer{cfg: DefaultConfig(), isolated: make(chan struct{}), wake: make(chan struct{}, 1)}
			w.budget = newBudget(1 << 20)
			pending := queentype.NewPending()
			f := &flush{
				p: busyPartition(), unknown: unknown,
				seg: &openSegment{deadline: time.Now().Add(10 * time.Second), entries: []*entry{{batch: []byte("b"), pending: pending}}},
			}
			w.open.Store(1)
			began := time.Now()
			w.flushIsolated(t.Context(), f)
			if took := time.Since(began); took != 10*time.Second {
				t.Errorf("it waited for %v", took)
			}
			if _, err := pending.Result(t.Context()); !errors.Is(err, want) {
				t.Errorf("unknown %v: %v, want %v", unknown, err, want)
			}
			if stateOf(f.p).busy || w.open.Load() != 0 {
				t.Errorf("the partition is busy: %v; %d segments are open", stateOf(f.p).busy, w.open.Load())
			}
		})
	}
}

// After a long duplicate search, a partition pauses for as long as the search took.
func TestCooldownMatchesSearchTime(t *testing.T) {
	t.Parallel()
	var w Writer
	for _, c := range []struct {
		search        searchKind
		busy, closing bool
		took, want    time.Duration
	}{
		{search: searchLong, busy: true, took: 30 * time.Millisecond, want: 30 * time.Millisecond},
		{search: searchLong, busy: true, took: time.Minute, want: 250 * time.Millisecond},
		{search: searchLong, took: 30 * time.Millisecond},
		{search: searchShort, busy: true, took: 30 * time.Millisecond},
		{search: searchLong, busy: true, closing: true, took: 30 * time.Millisecond},
	} {
		w.closing.Store(c.closing)
		if got := w.cooldown(&flush{search: search{kind: c.search}}, c.took, c.busy); got != c.want {
			t.Errorf("%+v: cooldown is %v", c, got)
		}
	}
	synctest.Test(t, func(t *testing.T) {
		w := &Writer{wake: make(chan struct{}, 1)}
		w.open.Store(2)
		p := busyPartition(&openSegment{})
		began := time.Now()
		w.finish(&flush{p: p, cooldown: 30 * time.Millisecond})
		if got := w.open.Load(); got != 1 {
			t.Errorf("%d segments are open, want the next only", got)
		}
		<-w.wake
		if got := time.Since(began); got != 30*time.Millisecond {
			t.Errorf("the next segment was flushed after %v", got)
		}
		if len(w.ready) != 1 || w.ready[0] != p || !stateOf(p).busy {
			t.Errorf("ready: %v, busy: %v", w.ready, stateOf(p).busy)
		}
	})
}
