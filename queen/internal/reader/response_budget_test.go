package reader

import (
	"errors"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"queenmq/queen/internal/model"
)

func TestSlowResponseIsCutUnderMemoryPressure(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := NewResponseBudget(grantMin)
		var a, b, c Reservation
		if _, err := r.Reserve(t.Context(), &a, 1<<20); err != nil {
			t.Fatal(err)
		}
		cut := make(chan struct{})
		stop := a.CutWhenWanted(func() { close(cut) })
		go func() {
			<-cut
			a.Release()
		}()
		<-time.After(time.Hour)
		select {
		case <-cut:
			t.Fatal("cut although no request is waiting")
		default:
		}
		if n, err := r.Reserve(t.Context(), &b, 1<<20); err != nil || n == 0 {
			t.Errorf("granted %d, %v with an unreleased response that nobody reads", n, err)
		}
		stop()
		if _, err := r.Reserve(t.Context(), &c, 1<<20); !errors.Is(err, model.ErrUnavailable) {
			t.Errorf("with no memory released: %v, want ErrUnavailable", err)
		}
		b.Release()
		b.Release() // idempotent
		if got := r.Left(); got != grantMin {
			t.Errorf("%d of %d bytes are free in the end", got, grantMin)
		}
	})
}

// stop waits for a cut in progress and prevents later cuts.
func TestFinishedResponseIsNotCut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := Reservation{budget: &ResponseBudget{freed: make(chan struct{})}} // a request is waiting
		cutting, goOn, stopped := make(chan struct{}), make(chan struct{}), make(chan struct{})
		stop := a.CutWhenWanted(func() {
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
		a := Reservation{budget: &ResponseBudget{freed: make(chan struct{})}}
		for range 1000 { // race stop against the timer
			var over atomic.Bool
			stop := a.CutWhenWanted(func() {
				if over.Load() {
					t.Error("cut after stop has returned")
				}
			})
			<-time.After(slowClientTimeout)
			stop()
			over.Store(true)
			synctest.Wait()
		}
	})
}
