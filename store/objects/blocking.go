package objects

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// A system call on a hung mount cannot be interrupted, and keeps its thread until it returns.
const (
	threadsMax   = 1024
	callsPerPath = 8
	// If all calls of a path are stuck, further calls probe whether it works again.
	probeEvery = 2 * time.Second
	probesMax  = 120
)

// fileCalls is global because threads belong to the process, and a Directory is only a string.
var fileCalls = callLimiter{threads: make(chan struct{}, threadsMax), paths: map[string]*pathCalls{}}

type callLimiter struct {
	threads chan struct{} // semaphore

	mu    sync.Mutex
	paths map[string]*pathCalls // guarded by mu, with their fields
}

type pathCalls struct {
	users    int           // running and waiting
	slots    chan struct{} // semaphore; replaced when a probe returns
	probes   int           // running
	probedAt time.Time
}

// interruptible runs a blocking call on a path, and returns when ctx ends even if the call does
// not. The result of such an abandoned call goes to discard, which may be nil.
func interruptible[T any](ctx context.Context, path string, call func() (T, error), discard func(T)) (zero T, _ error) {
	if leave := fileCalls.enter(ctx, path); leave != nil {
		var result T
		done := make(chan error)
		go func() {
			defer leave()
			var err error
			result, err = call()
			select {
			case done <- err:
			case <-ctx.Done():
				if err == nil && discard != nil {
					discard(result)
				}
			}
		}()
		select {
		case err := <-done:
			return result, err
		case <-ctx.Done():
		}
	}
	return zero, fmt.Errorf("%s does not respond: %w", path, context.Cause(ctx))
}

// interruptibly is interruptible for a call without a result.
func interruptibly(ctx context.Context, path string, call func() error) error {
	_, err := interruptible(ctx, path, func() (struct{}, error) { return struct{}{}, call() }, nil)
	return err
}

// enter waits until a call may start. It returns nil if ctx ends first.
func (l *callLimiter) enter(ctx context.Context, path string) (leave func()) {
	l.mu.Lock()
	p := l.paths[path]
	if p == nil {
		p = &pathCalls{slots: make(chan struct{}, callsPerPath), probedAt: time.Now()}
		l.paths[path] = p
	}
	p.users++
	l.mu.Unlock()
	slots, probe := l.awaitSlot(ctx, p)
	release := func(ran bool) {
		l.mu.Lock()
		defer l.mu.Unlock()
		if slots != nil {
			<-slots
		}
		if ran {
			<-l.threads
			p.probedAt = time.Now()
		}
		if probe {
			p.probes--
			if ran {
				p.slots = make(chan struct{}, callsPerPath)
			}
		}
		p.users--
		if p.users == 0 {
			delete(l.paths, path)
		}
	}
	if ctx.Err() == nil {
		select {
		case l.threads <- struct{}{}:
			return func() { release(true) }
		case <-ctx.Done():
		}
	}
	release(false)
	return nil
}

// awaitSlot returns the semaphore in which it took a slot, or permission to probe, or neither if ctx ends.
func (l *callLimiter) awaitSlot(ctx context.Context, p *pathCalls) (slots chan struct{}, probe bool) {
	for ctx.Err() == nil {
		l.mu.Lock()
		slots = p.slots
		probe = len(slots) == callsPerPath && p.probes < probesMax && time.Since(p.probedAt) >= probeEvery
		if probe {
			p.probes, p.probedAt = p.probes+1, time.Now()
		}
		l.mu.Unlock()
		if probe {
			return nil, true
		}
		select {
		case slots <- struct{}{}:
			return slots, false
		case <-time.After(probeEvery / 8):
		case <-ctx.Done():
		}
	}
	return nil, false
}
