package budget

import (
	"context"
	"testing"
	"testing/synctest"
)

// enqueue starts a request and lets it run until it blocks. The channel receives the bytes granted.
func enqueue(ctx context.Context, b *Budget, n int64) <-chan int64 {
	granted := make(chan int64, 1)
	go func() {
		got, _ := b.Acquire(ctx, n)
		granted <- got
	}()
	synctest.Wait()
	return granted
}

func TestOnlyFirstFitLetsASmallRequestOvertake(t *testing.T) {
	t.Parallel()
	for policy, overtakes := range map[Policy]bool{FIFO: false, FirstFit: true} {
		synctest.Test(t, func(t *testing.T) {
			b := New(10, policy)
			b.Release(-10)
			large, small := enqueue(t.Context(), b, 1000), enqueue(t.Context(), b, 1)
			b.Release(2)
			synctest.Wait()
			if served := len(small) == 1; served != overtakes || len(large) != 0 {
				t.Errorf("policy %d served %d small and %d large waiters", policy, len(small), len(large))
			}
			if _, ok := b.TryAcquire(1); ok != overtakes {
				t.Errorf("policy %d admits a new request: %v", policy, ok)
			}
			b.Release(b.Held())
			if got := <-large; got != 10 {
				t.Errorf("an oversized request got %d bytes, want the whole budget", got)
			}
		})
	}
}

func TestPartialGrantsShrinkUntilNothingIsFree(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := New(8<<20, Partial)
		for _, c := range []struct{ free, ask, want int64 }{{8 << 20, 100, 100}, {8 << 20, 4 << 20, 1 << 20}, {1, 4 << 20, 64 << 10}} {
			b.Release(c.free - (b.Size() - b.Held()))
			if got, _ := b.TryAcquire(c.ask); got != c.want {
				t.Errorf("%+v: granted %d", c, got)
			}
		}
		ctx, cancel := context.WithCancel(t.Context())
		gaveUp := enqueue(ctx, b, 1)
		cancel()
		if got := <-gaveUp; got != 0 || !b.Wanted() {
			t.Errorf("an overdrawn budget granted %d bytes; wanted: %v", got, b.Wanted())
		}
		waiting := enqueue(t.Context(), b, 4<<20)
		b.Release(b.Held())
		if got := <-waiting; got != 1<<20 || b.Wanted() {
			t.Errorf("a free budget granted %d bytes; wanted: %v", got, b.Wanted())
		}
	})
}

func TestRequestThatFitsAllocatesNothing(t *testing.T) {
	for _, policy := range []Policy{FIFO, FirstFit, Partial} {
		b, ctx := New(10, policy), t.Context()
		allocs := testing.AllocsPerRun(100, func() {
			n, _ := b.Acquire(ctx, 5)
			b.Release(n)
		})
		if allocs != 0 {
			t.Errorf("policy %d: %v allocations", policy, allocs)
		}
	}
}

func TestReleasingTwiceDoesNotRaiseTheLimit(t *testing.T) {
	t.Parallel()
	b := New(100, Partial)
	n, _ := b.TryAcquire(60)
	b.Release(n)
	b.Release(n)
	if held := b.Held(); held != 0 {
		t.Errorf("%d bytes are held, want 0", held)
	}
}
