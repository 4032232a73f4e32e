package monitor

import (
	"context"
	"sync"
	"time"
)

// A result is reused for reuseFactor times as long as it took to read, within these limits.
const (
	reuseFactor = 10
	reuseMin    = 5 * time.Second
	reuseMax    = 5 * time.Minute
)

// refreshWait is how long after the start of a refresh callers settle for the previous result.
const refreshWait = 2 * time.Second

// sampler caches a value and refreshes it on demand, at a limited rate.
type sampler[T any] struct {
	read func(context.Context) (T, error)
	wake chan struct{}

	mu         sync.Mutex // guards the fields below
	value      T          // of the last successful refresh
	err        error      // of the last refresh
	expires    time.Time  // zero until a refresh has ended
	began      time.Time
	refreshing chan struct{} // closed when the refresh ends; nil if idle
	stopped    bool
}

func newSampler[T any](read func(context.Context) (T, error)) *sampler[T] {
	return &sampler[T]{read: read, wake: make(chan struct{}, 1)}
}

// get returns the last value that was read, even together with an error.
func (s *sampler[T]) get(ctx context.Context) (T, error) {
	var interrupted error
	done, timeout := s.refresh()
	if done != nil {
		select {
		case <-done:
		case <-timeout:
		case <-ctx.Done():
			interrupted = context.Cause(ctx)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if interrupted != nil {
		return s.value, interrupted
	}
	return s.value, s.err
}

// refresh starts a refresh if one is due. done is nil if none is running, and timeout is nil
// if there is no previous result.
func (s *sampler[T]) refresh() (done <-chan struct{}, timeout <-chan time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopped || time.Now().Before(s.expires) {
		return nil, nil
	}
	if s.refreshing == nil {
		s.refreshing, s.began = make(chan struct{}), time.Now()
		s.wake <- struct{}{} // never blocks: one refresh at a time
	}
	if !s.expires.IsZero() {
		timeout = time.After(refreshWait - time.Since(s.began))
	}
	return s.refreshing, timeout
}

// run executes refreshes until ctx ends.
func (s *sampler[T]) run(ctx context.Context, logError func(error)) {
	for {
		select {
		case <-s.wake:
			value, err := s.read(ctx)
			if err != nil && ctx.Err() == nil {
				logError(err)
			}
			s.finish(value, err, false)
		case <-ctx.Done():
			var none T
			s.finish(none, context.Cause(ctx), true)
			return
		}
	}
}

func (s *sampler[T]) finish(value T, err error, stopped bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	reuse := reuseMin // the duration of a failure measures an outage, not load
	if err == nil {
		s.value, reuse = value, min(max(reuseFactor*time.Since(s.began), reuseMin), reuseMax)
	}
	s.err, s.expires, s.stopped = err, time.Now().Add(reuse), stopped
	if s.refreshing != nil {
		close(s.refreshing)
		s.refreshing = nil
	}
}
