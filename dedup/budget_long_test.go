//go:build long && !race

package dedup

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

// Equally busy partitions need twice the budget for at least two minutes. A stable subset stays
// cached, no partition is loaded twice within 30 s, and no entry in use is evicted for another.
func TestTwiceTheBudgetDoesNotThrash(t *testing.T) {
	t.Parallel()
	for _, period := range []time.Duration{time.Second, 6 * time.Second, 12 * time.Second, 40 * time.Second} {
		t.Run(period.String(), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				const partitions = 40
				l, rng := newLedger(), rand.NewChaCha8([32]byte{1})
				for p := range int64(partitions) {
					fill(l, rng, p, 6_000)
				}
				b := newBroker(t, l, 3600, Config{BytesMax: 1 << 20})
				used := map[int64]time.Time{}
				resident := map[int64]*entry{}
				vouched, asked, gone := 0, 0, int64(0)
				for start := time.Now(); time.Since(start) < max(2*time.Minute, 6*period); {
					for p := range int64(partitions) {
						if a := b.push(p, randomHashes(rng, 10)); a.Mode == Vouched {
							vouched++
						}
						asked++
						used[p] = time.Now()
						<-time.After(period / partitions)
						for r, e := range resident {
							if e.dead && time.Since(used[r]) < 5*time.Second-period/partitions {
								gone++
							}
						}
						clear(resident)
						for r := range int64(partitions) {
							if e := b.c.lookup(r); e != nil {
								resident[r] = e
							}
						}
						if s := b.c.Stats(); s.Bytes > s.BytesMax {
							t.Fatalf("%d bytes of %d", s.Bytes, s.BytesMax)
						}
					}
					if time.Since(start) > time.Minute && b.c.Stats().Suppressed == 0 {
						t.Error("nobody is suppressed")
					}
				}
				for p, at := range l.reads {
					for i := 1; i < len(at); i++ {
						if d := at[i].Sub(at[i-1]); d < 30*time.Second {
							t.Errorf("partition %d was read again after %v", p, d)
						}
					}
				}
				if n := b.c.Stats().Overflows; gone > n {
					t.Errorf("%d partitions went while in use, %d of their own accord", gone, n)
				}
				if n := b.c.Stats().Evictions; n != 0 && period > 30*time.Second { // with shorter periods, growth may evict
					t.Errorf("%d partitions had to go for others that are used no more than they", n)
				}
				if vouched < asked/4 {
					t.Errorf("%d of %d questions were vouched for, the budget holds two fifths", vouched, asked)
				}
				t.Logf("%d of %d vouched for: %+v", vouched, asked, b.c.Stats())
			})
		})
	}
}

// A window that fits only with less precise filters is thinned while it loads.
func TestReadingThinsWhatItReads(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const n = 1_600_000
		l, rng := newLedger(), rand.NewChaCha8([32]byte{1})
		fill(l, rng, 1, n)
		b := newBroker(t, l, 3600, Config{BytesMax: 8 << 20, FitPercent: 55})
		b.warm(t, 1)
		m := b.c.lookup(1).mem
		if m.planes == planesMax || len(m.filters) == 0 || m.bytes() > 8<<20*55/100 {
			t.Errorf("%d planes, %d filters, %d bytes", m.planes, len(m.filters), m.bytes())
		}
		h := []Hash{l.parts[1][3].hashes[5], l.parts[1][n/1000-1].hashes[7]}
		a := b.ask(1, h)
		if off := l.missed(1, 3600, h, a); a.Verified != n-1 || off >= 0 {
			t.Errorf("offset %d is missed by %+v", off, a)
		}
	})
}

func TestManySmallPartitionsStayWithinTheBudget(t *testing.T) {
	t.Parallel()
	for _, bytes := range []int64{1 << 20, 64 << 20} {
		synctest.Test(t, func(t *testing.T) {
			b := newBroker(t, newLedger(), 3600, Config{BytesMax: bytes})
			rng := rand.NewChaCha8([32]byte{1})
			now := time.Now()
			for p := range int64(100_000) {
				b.c.Committed(Commit{Partition: p, WindowSeconds: 3600, End: 9, CreatedAt: now, Hashes: randomHashes(rng, 10)})
				if n := b.c.bytes.Load(); n > bytes {
					t.Fatalf("%d bytes of %d after %d partitions", n, bytes, p)
				}
			}
			s := b.c.Stats()
			t.Logf("%d bytes, %d entries, %d notes", s.Bytes, s.Entries, s.Notes)
			if s.Notes != 0 || s.Suppressions != 0 {
				t.Errorf("tiny partitions are suppressed: %+v", s)
			}
			<-time.After(15 * time.Second)
			if s := b.c.Stats(); s.Entries != 0 || s.Bytes != 0 {
				t.Errorf("nobody uses them, and they are kept: %+v", s)
			}
		})
	}
}

// Not parallel: it reads the process's heap.
func TestBytesAreWhatTheHeapSays(t *testing.T) {
	for _, v := range []struct{ partitions, ids int }{{20_000, 10}, {2_000, 700}, {40, 70_000}, {2, 1_000_000}} {
		t.Run(fmt.Sprintf("parts=%d,ids=%d", v.partitions, v.ids), func(t *testing.T) {
			l := newLedger()
			heap := func() int64 {
				runtime.GC()
				runtime.GC()
				var ms runtime.MemStats
				runtime.ReadMemStats(&ms)
				return int64(ms.HeapAlloc)
			}
			before := heap()
			b := newBroker(t, l, 3600, Config{})
			rng := rand.NewChaCha8([32]byte{2})
			now := time.Now()
			for p := range int64(v.partitions) {
				for at := int64(0); at < int64(v.ids); {
					h := randomHashes(rng, min(v.ids, 1000))
					b.c.Committed(Commit{Partition: p, WindowSeconds: 3600, Base: at, End: at + int64(len(h)) - 1, CreatedAt: now, Hashes: h})
					at += int64(len(h))
				}
			}
			for settled := false; !settled; runtime.Gosched() {
				settled = true
				b.c.entries.Range(func(_, e any) bool {
					e.(*entry).mu.Lock()
					settled = settled && !e.(*entry).merging
					e.(*entry).mu.Unlock()
					return settled
				})
			}
			counted, real := b.c.Stats().Bytes, heap()-before
			t.Logf("%d bytes are counted, the heap grew by %d", counted, real)
			if d := float64(real-counted) / float64(counted); d > 0.1 || d < -0.25 {
				t.Errorf("%d bytes are counted, the heap grew by %d", counted, real)
			}
			runtime.KeepAlive(b)
		})
	}
}
