package budget

import (
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// wantedBudget returns a budget for which a request waits until the test ends.
func wantedBudget(t *testing.T) *Budget {
	b := New(1, FIFO)
	b.Release(-1)
	enqueue(t.Context(), b, 1)
	return b
}

func TestSlowReaderIsCutOnlyWhileARequestWaits(t *testing.T) {
	t.Parallel()
	for waitFrom, want := range map[time.Duration]time.Duration{time.Second: 5 * time.Second, 7500 * time.Millisecond: 8 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			b, began := New(1, FIFO), time.Now()
			b.Release(-1)
			cuts := make(chan time.Duration, 100)
			defer b.CutWhenWanted(func() { cuts <- time.Since(began) })()
			<-time.After(waitFrom)
			enqueue(t.Context(), b, 1)
			<-time.After(time.Minute)
			if len(cuts) != 1 {
				t.Fatalf("cut %d times, want once", len(cuts))
			}
			if got := <-cuts; got != want {
				t.Errorf("cut after %v, want %v", got, want)
			}
		})
	}
}

// stop waits for a cut in progress and prevents later cuts.
func TestFinishedResponseIsNotCut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := wantedBudget(t)
		cutting, goOn, stopped := make(chan struct{}), make(chan struct{}), make(chan struct{})
		stop := b.CutWhenWanted(func() {
			close(cutting)
			<-goOn
		})
		<-cutting
		go func() {
			stop()
			close(stopped)
		}()
		for range 1000 {
			runtime.Gosched()
		}
		select {
		case <-stopped:
			t.Error("stop returned while the response is being cut")
		default:
		}
		close(goOn)
		<-stopped
	})
	synctest.Test(t, func(t *testing.T) {
		b := wantedBudget(t)
		for range 1000 { // race stop against the timer
			var over atomic.Bool
			stop := b.CutWhenWanted(func() {
				if over.Load() {
					t.Error("cut after stop has returned")
				}
			})
			<-time.After(slowReaderTimeout)
			stop()
			over.Store(true)
			synctest.Wait()
		}
	})
}
