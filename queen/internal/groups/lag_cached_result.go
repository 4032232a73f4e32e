package groups

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// Refresh timing of cached results.
const (
	// refreshWait is how long a caller waits for a refresh before it takes the previous result.
	// Slower refreshes are rate limited.
	refreshWait        = 400 * time.Millisecond
	refreshPauseFactor = 10 // ratio of the pause after a slow refresh to its duration
	// A result whose refresh has been due for staleAfter says little, so a caller waits for staleWait instead.
	staleAfter = 10 * time.Second
	staleWait  = 5 * time.Second
)

// cachedResult caches an expensive report. Run refreshes it on demand, once for all concurrent
// callers, so a canceled caller does not abort the refresh.
type cachedResult[T any] struct {
	mu         sync.Mutex
	last       *snapshot[T]  // latest successful result, or nil
	began      time.Time     // start of the current refresh
	refreshing chan struct{} // closed when the refresh ends; nil if idle
	failure    error         // error of the last refresh
}

// snapshot is a result with the timing of its refresh.
type snapshot[T any] struct {
	result T
	at     time.Time
	took   time.Duration
	ended  time.Time
}

// get returns a result computed after the call began, or the previous result if refreshing
// is slow. It always waits for the first result.
func (c *cachedResult[T]) get(ctx context.Context, svc *LagCounter, compute func(context.Context) (T, error)) (*snapshot[T], error) {
	arrived := time.Now()
	var waited bool // waited for a refresh that began after this call
	for {
		c.mu.Lock()
		last, failure := c.last, c.failure
		switch {
		case last != nil && !last.at.Before(arrived),
			last != nil && c.refreshing == nil && failure == nil && !last.due(time.Now()):
			c.mu.Unlock()
			return last, nil
		case waited && failure != nil:
			c.mu.Unlock()
			return nil, failure
		}
		if c.refreshing == nil {
			c.refreshing, c.began = make(chan struct{}), time.Now()
			svc.refreshes <- func(ctx context.Context) { c.finish(compute(ctx)) } // never blocks: one slot per report
		}
		done := c.refreshing
		waited = !c.began.Before(arrived)
		c.mu.Unlock()
		var timeout <-chan time.Time // nil without a previous result
		if last != nil {
			timeout = time.After(last.wait(ctx, arrived) - time.Since(arrived))
		}
		select {
		case <-done:
		case <-timeout:
			return last, nil
		case <-ctx.Done():
			return nil, fmt.Errorf("count: %w", context.Cause(ctx))
		case <-svc.ctx.Done():
			return nil, fmt.Errorf("count: %w", context.Cause(svc.ctx))
		}
	}
}

// due reports whether another refresh may start.
func (c *snapshot[T]) due(now time.Time) bool {
	return c.took <= refreshWait || now.Sub(c.ended) >= refreshPauseFactor*c.took
}

// wait returns how long a caller waits for a newer result.
func (c *snapshot[T]) wait(ctx context.Context, arrived time.Time) time.Duration {
	if arrived.Sub(c.ended) <= refreshPauseFactor*c.took+staleAfter {
		return refreshWait
	}
	if deadline, ok := ctx.Deadline(); ok {
		return min(staleWait, deadline.Sub(arrived)/2) // an old result is better than a timeout
	}
	return staleWait
}

// finish records the outcome of a refresh and wakes its waiters.
func (c *cachedResult[T]) finish(result T, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	c.failure = err
	if err == nil {
		c.last = &snapshot[T]{result, c.began, now.Sub(c.began), now}
	}
	close(c.refreshing)
	c.refreshing = nil
}

// Run executes requested refreshes, one at a time, until ctx ends.
func (svc *LagCounter) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case compute := <-svc.refreshes:
			compute(ctx)
		}
	}
}
