//go:build long

package dedup

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// counter is a handler that counts warnings.
type counter struct {
	slog.Handler
	mu sync.Mutex
	n  int
}

func (c *counter) Enabled(context.Context, slog.Level) bool { return true }
func (c *counter) Handle(_ context.Context, r slog.Record) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if r.Level == slog.LevelWarn {
		c.n++
	}
	return nil
}

// fill stores n random ids in a partition, as another broker would.
func fill(l *ledger, rng *rand.ChaCha8, p int64, n int) {
	for ; n > 0; n -= 1000 {
		l.append(p, int64(min(n, 1000)), randomHashes(rng, min(n, 1000)))
	}
}

// Two windows of 50,000 IDs fit within 90% of 1 MiB, and a third does not. Each ID takes 8 bytes,
// because the windows are too small for a filter.
func TestWhatDoesNotFitIsSuppressedForAWhile(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l, rng, warnings := newLedger(), rand.NewChaCha8([32]byte{1}), &counter{}
		for p := range int64(5) {
			fill(l, rng, p, 50_000)
		}
		b := newBroker(t, l, 3600, Config{BytesMax: 1 << 20})
		b.c.cfg.Log = slog.New(warnings)
		b.warm(t, 0)
		b.warm(t, 1)
		for p := range int64(3) {
			wantAnswer(t, "a newcomer", b.ask(p+2, nil), Cold, -1)
			synctest.Wait() // the load starts, and stops at the admission limit
			wantAnswer(t, "suppressed", b.ask(p+2, nil), Suppressed, -1)
		}
		if s := b.c.Stats(); s.Suppressed != 3 || s.Evictions != 0 || s.Vouching != 2 || s.Bytes > s.BytesMax*9/10 {
			t.Errorf("%+v", s)
		}
		if warnings.n != 1 {
			t.Errorf("%d warnings within a minute", warnings.n)
		}
		for range 29 { // keep the cached partitions in use
			<-time.After(time.Second)
			for p := range int64(5) {
				b.ask(p, nil)
			}
		}
		for p := range int64(3) {
			if n := len(l.reads[p+2]); n != 1 {
				t.Errorf("partition %d was read %d times before its cooldown was over", p+2, n)
			}
		}
		b.c.Forget(0) // free enough memory for one window
		<-time.After(1500 * time.Millisecond)
		b.ask(2, nil)
		synctest.Wait()
		wantAnswer(t, "admitted", b.ask(2, nil), Vouched, 49_999)
		for range 31 {
			<-time.After(time.Second)
			for p := range int64(5) {
				b.ask(p, nil)
			}
		}
		if warnings.n != 2 {
			t.Errorf("%d warnings in more than a minute", warnings.n)
		}
	})
}

func TestShrunkWindowIsAdmitted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l, rng := newLedger(), rand.NewChaCha8([32]byte{1})
		for range 100 {
			fill(l, rng, 1, 2000)
			<-time.After(10 * time.Second)
		}
		b := newBroker(t, l, 3600, Config{BytesMax: 1 << 19})
		b.ask(1, nil)
		synctest.Wait()
		wantAnswer(t, "an hour", b.ask(1, nil), Suppressed, -1)
		b.window = 100
		for range 29 {
			<-time.After(time.Second)
			wantAnswer(t, "in its cooldown", b.ask(1, nil), Suppressed, -1)
		}
		<-time.After(2 * time.Second)
		b.ask(1, nil)
		synctest.Wait()
		wantAnswer(t, "two minutes", b.ask(1, nil), Vouched, l.next(1)-1)
	})
}

// Growth evicts entries that were idle for five seconds, least recently used first.
func TestGrowthEvictsTheLongestIdle(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l, rng := newLedger(), rand.NewChaCha8([32]byte{1})
		b := newBroker(t, l, 3600, Config{BytesMax: 1 << 20})
		for p := range int64(3) {
			for range 30 {
				b.push(p, randomHashes(rng, 1000))
			}
			<-time.After(3 * time.Second)
		}
		<-time.After(time.Second) // idle: 10, 7 and 4 seconds
		growUntil := func(done func() bool) {
			for !done() {
				b.push(9, randomHashes(rng, 100))
			}
		}
		resident := func(want ...bool) {
			t.Helper()
			for p, w := range want {
				if is := b.c.lookup(int64(p)) != nil; is != w {
					t.Errorf("partition %d is resident: %v", p, is)
				}
			}
		}
		evictions := func(n int64) func() bool { return func() bool { return b.c.Stats().Evictions == n } }
		resident(true, true, true)
		growUntil(evictions(1))
		resident(false, true, true)
		growUntil(evictions(2))
		resident(false, false, true)
		// The third was used too recently to be evicted, so the growing entry is dropped instead.
		growUntil(func() bool { return b.c.lookup(9) == nil })
		resident(false, false, true)
		if s := b.c.Stats(); s.Evictions != 2 || s.Overflows != 1 || s.Bytes > s.BytesMax {
			t.Errorf("%+v", s)
		}
		wantAnswer(t, "after giving up", b.ask(9, nil), Suppressed, -1)
		wantAnswer(t, "evicted", b.ask(0, nil), Suppressed, -1)
	})
}

func TestResidentsAreNeverGated(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l, rng := newLedger(), rand.NewChaCha8([32]byte{1})
		b := newBroker(t, l, 3600, Config{BytesMax: 1 << 20})
		for p := range int64(2) {
			for range 57 {
				b.push(p, randomHashes(rng, 1000))
				synctest.Wait() // the size of an entry depends on when its blocks were merged
			}
		}
		if s := b.c.Stats(); b.c.fits(0) {
			t.Fatalf("%d bytes of %d leave room for newcomers", s.Bytes, s.BytesMax)
		}
		fill(l, rng, 0, 1000) // another broker
		wantAnswer(t, "a gap", b.ask(0, nil), Gap, 56_999)
		synctest.Wait()
		wantAnswer(t, "filled", b.ask(0, nil), Vouched, 57_999)
		wantAnswer(t, "vouching", b.push(1, randomHashes(rng, 10)), Vouched, 56_999)
		wantAnswer(t, "brand new", b.push(5, randomHashes(rng, 10)), Vouched, -1)
		wantAnswer(t, "brand new", b.push(5, randomHashes(rng, 10)), Vouched, 9)
	})
}

// A busy uncached partition replaces an entry that was idle for a whole cooldown.
func TestIdleResidentMakesRoomForABusyNewcomer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l, rng := newLedger(), rand.NewChaCha8([32]byte{1})
		for p := range int64(3) {
			fill(l, rng, p, 50_000)
		}
		b := newBroker(t, l, 3600, Config{BytesMax: 1 << 20})
		b.warm(t, 0)
		b.warm(t, 1)
		for range 70 {
			b.ask(1, nil)
			b.ask(2, nil)
			synctest.Wait()
			<-time.After(time.Second)
		}
		wantAnswer(t, "the busy newcomer", b.ask(2, nil), Vouched, 49_999)
		wantAnswer(t, "the busy resident", b.ask(1, nil), Vouched, 49_999)
		if b.c.lookup(0) != nil {
			t.Error("the idle resident is still there")
		}
	})
}

func TestIdlePartitionExpires(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBroker(t, newLedger(), 60, Config{})
		b.push(1, ids(0, 5000))
		full := b.c.Stats().Bytes
		<-time.After(60 * time.Second)
		if n := b.c.Stats().Bytes; n != full {
			t.Errorf("%d of %d bytes are left inside the window", n, full)
		}
		<-time.After(20 * time.Second)
		if s := b.c.Stats(); s.Bytes != 0 {
			t.Errorf("after the window: %+v", s)
		}
	})
}

func TestNotesAreCapped(t *testing.T) {
	t.Parallel()
	n := notes{max: 1000}
	for p := range int64(5000) {
		n.update(p, p, func(t *note) { t.suppressed, t.until = true, p+100 })
		if held, all := n.suppressed(); all > 1000 || held != all {
			t.Fatalf("%d notes, %d held", all, held)
		}
	}
	if _, ok := n.get(4999); !ok {
		t.Error("the newest note is gone")
	}
}

func TestEstimateAges(t *testing.T) {
	t.Parallel()
	f := func(what string, seconds int64, window int32, grown, want int64) {
		t.Helper()
		n := note{bytes: 3_600_000, ids: 1_000_000, window: 3600, grown: grown}
		if got := n.estimate(seconds*second, window); got != want {
			t.Errorf("%s: %d, want %d", what, got, want)
		}
	}
	f("at once", 0, 3600, 0, 3_600_000)
	f("a window that shrank", 0, 360, 0, 360_000)
	f("a window that grew", 0, 7200, 0, 3_600_000)
	f("half a window later", 1800, 3600, 0, 1_800_000)
	f("half a window later, as many came", 1800, 3600, 500_000, 3_600_000)
	f("long after", 36_000, 3600, 10, 36)
}

// The defaults of a zero Config must not change by accident.
func TestDefaultsArePromised(t *testing.T) {
	t.Parallel()
	c := Config{}.withDefaults()
	if c.BytesMax != 512<<20 || c.FitPercent != 90 || c.NotesMax != 100_000 {
		t.Errorf("%d bytes, %d %% for newcomers, %d notes", c.BytesMax, c.FitPercent, c.NotesMax)
	}
	if c.Slack != 5*time.Second || c.Cooldown != 30*time.Second || c.GuardFor != 5*time.Second || c.WarnEvery != time.Minute {
		t.Errorf("slack %v, cooldown %v, guard %v, a warning in %v", c.Slack, c.Cooldown, c.GuardFor, c.WarnEvery)
	}
}

// An entry that is used after it was chosen for eviction must stay.
func TestWhoIsUsedMeanwhileIsNotEvicted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBroker(t, newLedger(), 3600, Config{})
		b.push(1, ids(0, 1000))
		<-time.After(10 * time.Second)
		latest := b.c.clock(time.Now().Add(-5 * time.Second))
		e := b.c.lookup(1)
		b.ask(1, nil)
		b.c.evict(e, latest, time.Now())
		wantAnswer(t, "used meanwhile", b.ask(1, nil), Vouched, 999)
		<-time.After(10 * time.Second)
		b.c.evict(e, b.c.clock(time.Now().Add(-5*time.Second)), time.Now())
		wantAnswer(t, "idle", b.ask(1, nil), Suppressed, -1)
	})
}

// A load can end before the Ask that queued it returns. Its backoff must survive that.
func TestFastLoadKeepsItsBackoff(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLedger()
		l.fail = errOtherRows
		b := newBroker(t, l, 3600, Config{})
		const askers, each = 8, 500
		var wg sync.WaitGroup
		for i := range int64(askers) {
			wg.Go(func() {
				for p := i * each; p < (i+1)*each; p++ {
					b.c.Ask(Question{Partition: p, Epoch: l.epoch, WindowSeconds: 3600, Next: 1 << 20})
				}
			})
		}
		wg.Wait()
		synctest.Wait()
		if len(l.reads) == 0 {
			t.Fatal("no partition was loaded")
		}
		for p := range l.reads {
			if n, _ := b.c.notes.get(p); n.until == 0 {
				t.Fatalf("partition %d has no backoff after a failed load", p)
			}
		}
	})
}
