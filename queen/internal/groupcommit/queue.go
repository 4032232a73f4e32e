// Package groupcommit lets concurrent requests share one SQL call. Create a [Queue] with [New] and
// call [Queue.Do] for each request.
//
// A request that finds no call in flight runs at once, on its own goroutine. Requests that arrive
// during a call share the next one, so batches grow with the load and an idle broker adds no delay.
package groupcommit

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// BatchMax limits the requests of one call.
	BatchMax = 64
	// WaitMax limits the wait for the calls in flight, whose connections may hang.
	WaitMax = 10 * time.Millisecond
	// After a call has taken slowCall, the wait is half as long as that call, up to slowWaitMax. While commits are slow,
	// each request would otherwise take a connection of its own, until none is left.
	slowCall    = 500 * time.Millisecond
	slowWaitMax = 2 * time.Second
)

// Queue batches requests of type T. It is safe for concurrent use.
type Queue[T any] struct {
	run        func(context.Context, []T)
	waitMax    time.Duration // until a batch runs beside the calls in flight; 0 means never
	fullStarts bool          // a full batch does so at once

	lastCall atomic.Int64 // the time.Duration of the call that ended last

	mu       sync.Mutex
	waiting  []*batch[T] // guarded by mu: oldest first; only the last one can take more requests
	inFlight int         // guarded by mu
}

// batch is the requests of one call.
type batch[T any] struct {
	requests []T
	contexts []context.Context
	done     chan struct{}
}

// New returns a Queue whose calls are made by run, which stores each result in its request. The
// context of run ends once those of all its requests have ended. A batch that is full, or has
// waited for WaitMax, runs beside the calls in flight.
func New[T any](run func(context.Context, []T)) *Queue[T] {
	return &Queue[T]{run: run, waitMax: WaitMax, fullStarts: true}
}

// NewSerial is New for calls that never overlap, and start in the order of their requests.
func NewSerial[T any](run func(context.Context, []T)) *Queue[T] {
	return &Queue[T]{run: run}
}

// NewMostlySerial is New for calls that would compete for the same rows. They overlap only if a batch has
// waited for waitMax.
func NewMostlySerial[T any](run func(context.Context, []T), waitMax time.Duration) *Queue[T] {
	return &Queue[T]{run: run, waitMax: waitMax}
}

// Idle reports whether no call is in flight.
func (q *Queue[T]) Idle() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.inFlight == 0
}

// TryLock counts its caller as a call in flight until Unlock, unless there is one already.
func (q *Queue[T]) TryLock() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.inFlight > 0 {
		return false
	}
	q.inFlight++
	return true
}

// Unlock ends a successful TryLock.
func (q *Queue[T]) Unlock() {
	next := q.end()
	if next != nil {
		go q.drain(next)
	}
}

// Do returns when run has served the request.
func (q *Queue[T]) Do(ctx context.Context, request T) {
	q.mu.Lock()
	if n := len(q.waiting); n == 0 || len(q.waiting[n-1].requests) == BatchMax {
		q.waiting = append(q.waiting, &batch[T]{done: make(chan struct{})})
	}
	b := q.waiting[len(q.waiting)-1]
	b.requests, b.contexts = append(b.requests, request), append(b.contexts, ctx)
	first := len(b.requests) == 1
	starts := false
	if q.inFlight == 0 || q.fullStarts && len(b.requests) == BatchMax {
		starts = q.start(b)
	}
	q.mu.Unlock()
	if !starts && first && q.waitMax > 0 {
		starts = q.startLate(b)
	}
	if !starts {
		<-b.done
		return
	}
	next := q.call(b)
	if next != nil {
		go q.drain(next) // its requests wait for it
	}
}

// start marks b as in flight, if it still waits. The caller holds mu.
func (q *Queue[T]) start(b *batch[T]) bool {
	i := slices.Index(q.waiting, b)
	if i < 0 {
		return false
	}
	q.waiting = slices.Delete(q.waiting, i, i+1)
	q.inFlight++
	return true
}

// startLate starts b if it still waits after waitMax.
func (q *Queue[T]) startLate(b *batch[T]) bool {
	wait := q.waitMax
	if last := time.Duration(q.lastCall.Load()); last >= slowCall {
		wait = max(wait, min(last/2, slowWaitMax))
	}
	timer := time.NewTimer(wait)
	defer timer.Stop()
	select {
	case <-b.done:
		return false
	case <-timer.C:
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.start(b)
}

// drain makes calls until no request waits. Handing each call to one of its requests would leave
// the database idle while the scheduler runs the requests that were just served.
func (q *Queue[T]) drain(b *batch[T]) {
	for b != nil {
		b = q.call(b)
	}
}

// call runs a started batch, and returns the result of end.
func (q *Queue[T]) call(b *batch[T]) (next *batch[T]) {
	ctx, cancel := untilAllEnd(b.contexts)
	began := time.Now()
	q.run(ctx, b.requests)
	q.lastCall.Store(int64(time.Since(began)))
	cancel()
	next = q.end()
	close(b.done)
	return next
}

// end ends a call. If it was the last one in flight, it starts and returns the next batch.
func (q *Queue[T]) end() (next *batch[T]) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.inFlight--
	if q.inFlight == 0 && len(q.waiting) > 0 {
		next = q.waiting[0]
		q.start(next)
	}
	return next
}

// untilAllEnd returns a context that ends with the last of the given ones, and with its cause.
func untilAllEnd(contexts []context.Context) (context.Context, func()) {
	if len(contexts) == 1 {
		return contexts[0], func() {}
	}
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(contexts[0]))
	var left atomic.Int64
	left.Store(int64(len(contexts)))
	stops := make([]func() bool, len(contexts))
	for i, c := range contexts {
		stops[i] = context.AfterFunc(c, func() {
			remaining := left.Add(-1)
			if remaining == 0 {
				cancel(context.Cause(c))
			}
		})
	}
	return lastDeadline{ctx, contexts}, func() {
		for _, stop := range stops {
			stop()
		}
		cancel(nil)
	}
}

// lastDeadline tells a call for how long its requests will wait.
type lastDeadline struct {
	context.Context
	requests []context.Context
}

func (c lastDeadline) Deadline() (last time.Time, ok bool) {
	for _, request := range c.requests {
		deadline, ok := request.Deadline()
		if !ok {
			return time.Time{}, false
		}
		if deadline.After(last) {
			last = deadline
		}
	}
	return last, true
}
