package reader

import (
	"errors"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"queenmq/queen/queentype"
)

func woken(w *Waiter) bool {
	select {
	case <-w.C:
		return true
	default:
		return false
	}
}

func mustRegister(t *testing.T, ws *Waiters, partitions ...int64) *Waiter {
	t.Helper()
	w, err := ws.Register(partitions)
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func TestWakeNotifiesPartitionWaiters(t *testing.T) {
	t.Parallel()
	ws := NewWaiters(100)
	a, b, c := mustRegister(t, ws, 1, 2), mustRegister(t, ws, 2, 3), mustRegister(t, ws, 2, 2)
	f := func(want ...bool) {
		t.Helper()
		if got := []bool{woken(a), woken(b), woken(c)}; !slices.Equal(got, want) {
			t.Errorf("woken %v, want %v", got, want)
		}
	}
	f(false, false, false)
	ws.Wake(1)
	f(true, false, false)
	ws.Wake(2)
	ws.Wake(2) // one wake-up is kept, not two
	f(true, true, true)
	f(false, false, false)
	ws.Wake(9)
	f(false, false, false)
	b.Close()
	b.Close()
	ws.Wake(2)
	f(true, false, true)
	if got := ws.Waiting(); !reflect.DeepEqual(got, []int64{1, 2}) {
		t.Errorf("waited for: %v", got)
	}
	a.Close()
	c.Close()
	if got := ws.Waiting(); got != nil || ws.held != 0 {
		t.Errorf("after close: %v, %d held", got, ws.held)
	}
}

func TestWaitersAreBounded(t *testing.T) {
	t.Parallel()
	ws := NewWaiters(5)
	a := mustRegister(t, ws, 1, 2, 3)
	if _, err := ws.Register([]int64{4, 5, 6}); !errors.Is(err, queentype.ErrOverloaded) {
		t.Fatalf("the sixth was not refused: %v", err)
	}
	mustRegister(t, ws, 4, 5)
	a.Close()
	mustRegister(t, ws, 4, 5, 6)
	if got := ws.Waiting(); !reflect.DeepEqual(got, []int64{4, 5, 6}) {
		t.Errorf("waited for: %v", got)
	}
}

// Readers register, check and wait for a number of writes to their partitions;
// a lost wake-up leaves one asleep, which synctest reports as a deadlock.
func TestNoWakeUpIsLost(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const partitions, perPartition = 300, 20
		ws := NewWaiters(1 << 20)
		var written [partitions]atomic.Int64
		var readers, writers sync.WaitGroup
		for r := range 60 {
			mine := make([]int64, 0, partitions)
			for p := range int64(partitions) {
				if r == 0 || rand.IntN(r) == 0 {
					mine = append(mine, p)
				}
			}
			readers.Go(func() {
				for {
					// A new registration every time, as a fetch makes it.
					w, err := ws.Register(mine)
					if err != nil {
						t.Error(err)
						return
					}
					done := true
					for range 3 {
						done = true
						for _, p := range mine {
							done = done && written[p].Load() == perPartition
						}
						if done {
							break
						}
						<-w.C
					}
					w.Close()
					if done {
						return
					}
				}
			})
		}
		for range 10 {
			writers.Go(func() {
				for range perPartition / 10 {
					for _, p := range rand.Perm(partitions) {
						written[p].Add(1)
						ws.Wake(int64(p))
					}
				}
			})
		}
		writers.Wait()
		readers.Wait()
		if ws.held != 0 || len(ws.heads) != 0 {
			t.Errorf("%d registrations are left on %d partitions", ws.held, len(ws.heads))
		}
	})
}

func BenchmarkRegister(b *testing.B) {
	ws := NewWaiters(1 << 20)
	partitions := make([]int64, 300)
	for i := range partitions {
		partitions[i] = int64(i)
	}
	b.ReportAllocs()
	for b.Loop() {
		w, err := ws.Register(partitions)
		if err != nil {
			b.Fatal(err)
		}
		w.Close()
	}
}
