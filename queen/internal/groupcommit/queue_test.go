package groupcommit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// calls records a queue's calls. Each lasts until the test ends it.
type calls struct {
	t       *testing.T
	queue   *Queue[int]
	started chan call
	served  chan int
}

type call struct {
	ctx      context.Context
	requests []int
	end      chan struct{}
}

func newCalls(t *testing.T, newQueue func(func(context.Context, []int)) *Queue[int]) *calls {
	c := &calls{t: t, started: make(chan call, 100), served: make(chan int, 1000)}
	c.queue = newQueue(func(ctx context.Context, requests []int) {
		end := make(chan struct{})
		c.started <- call{ctx, requests, end}
		<-end
	})
	return c
}

// do sends the requests first to last, in order.
func (c *calls) do(ctx context.Context, first, last int) {
	for n := first; n <= last; n++ {
		go func() {
			c.queue.Do(ctx, n)
			c.served <- n
		}()
		synctest.Wait()
	}
}

// next returns the only new call, which must have the requests first to last.
func (c *calls) next(first, last int) call {
	c.t.Helper()
	synctest.Wait()
	if len(c.started) != 1 {
		c.t.Fatalf("%d calls have started, want the one for %d to %d", len(c.started), first, last)
	}
	got := <-c.started
	if len(got.requests) != last-first+1 || got.requests[0] != first || !slices.IsSorted(got.requests) {
		c.t.Fatalf("a call for %v, want %d to %d", got.requests, first, last)
	}
	return got
}

func (c *calls) want(started, served int) {
	c.t.Helper()
	synctest.Wait()
	if len(c.started) != started || len(c.served) != served {
		c.t.Fatalf("%d new calls and %d served requests, want %d and %d", len(c.started), len(c.served), started, served)
	}
}

func TestRequestsShareTheCallAfterTheOneInFlight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, began := newCalls(t, New[int]), time.Now()
		c.do(t.Context(), 1, 5)
		first := c.next(1, 1)
		c.want(0, 0)
		close(first.end)
		second := c.next(2, 5)
		c.want(0, 1)
		close(second.end)
		c.want(0, 5)
		c.do(t.Context(), 6, 6)
		close(c.next(6, 6).end)
		c.want(0, 6)
		if time.Since(began) != 0 {
			t.Errorf("requests waited for %v", time.Since(began))
		}
	})
}

func TestAHungCallDelaysOthersOnlyBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCalls(t, New[int])
		c.do(t.Context(), 1, 3)
		hung := c.next(1, 1)
		<-time.After(WaitMax)
		close(c.next(2, 3).end)
		c.do(t.Context(), 101, 100+BatchMax) // a full batch does not wait at all
		close(c.next(101, 100+BatchMax).end)
		c.want(0, 2+BatchMax)
		close(hung.end)
	})
}

func TestSerialCallsNeverOverlap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCalls(t, NewSerial[int])
		c.do(t.Context(), 0, BatchMax+2)
		<-time.After(time.Hour)
		close(c.next(0, 0).end)
		close(c.next(1, BatchMax).end)
		close(c.next(BatchMax+1, BatchMax+2).end)
		c.want(0, BatchMax+3)
	})
}

func TestACallIsCanceledOnlyWithItsLastRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCalls(t, New[int])
		c.do(t.Context(), 0, 0)
		var cancels []context.CancelCauseFunc
		for n := 1; n <= 2; n++ {
			ctx, cancel := context.WithCancelCause(t.Context())
			c.do(ctx, n, n)
			cancels = append(cancels, cancel)
		}
		close(c.next(0, 0).end)
		shared := c.next(1, 2)
		defer close(shared.end)
		for i, want := range []string{"<nil>", "gone"} {
			cancels[i](errors.New("gone"))
			synctest.Wait()
			if fmt.Sprint(context.Cause(shared.ctx)) != want {
				t.Errorf("after %d cancellations: %v, want %s", i+1, context.Cause(shared.ctx), want)
			}
		}
	})
}

func TestRequestsShareCallsWhileThoseAreSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int64
		q := New(func(context.Context, []int) {
			calls.Add(1)
			<-time.After(4 * time.Second)
		})
		q.Do(t.Context(), 0)
		var requests sync.WaitGroup
		for i := range 20 {
			requests.Go(func() { q.Do(t.Context(), i) })
			<-time.After(100 * time.Millisecond)
		}
		requests.Wait()
		if got := calls.Load() - 1; got != 2 {
			t.Errorf("20 requests in 2 s made %d calls", got)
		}
	})
}

func TestASharedCallHasTheLastDeadlineOfItsRequests(t *testing.T) {
	var contexts []context.Context
	last := time.Now().Add(2 * time.Hour)
	for _, deadline := range []time.Time{last, last.Add(-time.Hour)} {
		ctx, cancel := context.WithDeadline(t.Context(), deadline)
		t.Cleanup(cancel)
		contexts = append(contexts, ctx)
	}
	ctx, cancel := untilAllEnd(contexts)
	defer cancel()
	if got, _ := ctx.Deadline(); !got.Equal(last) {
		t.Errorf("the deadline is %v, want %v", got, last)
	}
}
