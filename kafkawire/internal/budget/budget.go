// Package budget limits the memory of requests and responses. Create a [Budget] with [New].
package budget

import (
	"container/list"
	"context"
	"sync"
)

// Budget is a FIFO byte semaphore. Unlike x/sync/semaphore, it can be overdrawn and reports
// whether it has waiters. The limit on responses needs both.
type Budget struct {
	mu    sync.Mutex
	size  int64
	free  int64
	queue list.List // of *waiter
}

type waiter struct {
	n     int64
	ready chan struct{}
}

// New returns a budget of size bytes.
func New(size int64) *Budget { return &Budget{size: size, free: size} }

// Acquire waits for n bytes, capped at the size of the budget. It returns the amount to
// release.
func (b *Budget) Acquire(ctx context.Context, n int64) (int64, error) {
	n = min(n, b.size)
	if b.TryAcquire(n) {
		return n, nil
	}
	t := &waiter{n: n, ready: make(chan struct{})}
	b.mu.Lock()
	e := b.queue.PushBack(t)
	b.grant() // bytes may have been released since TryAcquire
	b.mu.Unlock()

	select {
	case <-t.ready:
		return n, nil
	case <-ctx.Done():
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	select {
	case <-t.ready: // granted at the last moment
		return n, nil
	default:
	}
	b.queue.Remove(e)
	b.grant() // this waiter may have blocked smaller ones
	return 0, context.Cause(ctx)
}

// TryAcquire takes n bytes if they are free and there are no waiters.
func (b *Budget) TryAcquire(n int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.queue.Len() > 0 || b.free < n {
		return false
	}
	b.free -= n
	return true
}

// Size returns the limit in bytes.
func (b *Budget) Size() int64 { return b.size }

// Held returns the bytes that are acquired.
func (b *Budget) Held() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.size - b.free
}

// HasWaiters reports whether a call of Acquire is waiting.
func (b *Budget) HasWaiters() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.queue.Len() > 0
}

// Release returns n bytes. A negative n takes bytes without waiting and may overdraw the
// budget.
func (b *Budget) Release(n int64) {
	if n == 0 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.free += n
	if b.free > b.size {
		panic("BUG: released more bytes than were acquired")
	}
	b.grant()
}

// grant wakes waiters in order while their requests fit. The caller holds b.mu.
func (b *Budget) grant() {
	for e := b.queue.Front(); e != nil; e = b.queue.Front() {
		t := e.Value.(*waiter)
		if t.n > b.free {
			return
		}
		b.free -= t.n
		b.queue.Remove(e)
		close(t.ready)
	}
}
