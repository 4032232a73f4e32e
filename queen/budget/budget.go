// Package budget limits the memory that requests and responses hold. Create a [Budget] with [New].
// It is for Queen's own packages, and may change in any release.
package budget

import (
	"container/list"
	"context"
	"sync"
	"sync/atomic"
)

// Policy decides how a budget serves requests when bytes are scarce.
type Policy uint8

const (
	// FIFO serves requests in order, so small requests cannot starve a large one.
	FIFO Policy = iota
	// FirstFit lets a request that fits overtake one that waits. It suits callers that acquire in
	// several steps: under FIFO, a large waiter would block the callers that must finish to free its bytes.
	FirstFit
	// Partial grants a request at most an eighth of the free bytes, or 64 KiB if that is more.
	// Requests wait only while nothing is free.
	Partial
)

const (
	partialDivisor = 8
	partialMin     = 64 << 10
)

// Budget is a byte semaphore. Unlike x/sync/semaphore, it can be overdrawn and knows whether it
// has waiters. It is safe for concurrent use, and allocates only for a request that waits.
type Budget struct {
	size   int64
	policy Policy

	mu      sync.Mutex
	free    atomic.Int64 // written under mu
	queue   list.List    // of *waiter; guarded by mu
	starved bool         // a Partial request gave up, and nothing has been free since; guarded by mu
}

type waiter struct {
	n     int64 // the bytes wanted; once ready is closed, the bytes granted
	ready chan struct{}
}

// New returns a budget of size bytes.
func New(size int64, policy Policy) *Budget {
	b := &Budget{size: size, policy: policy}
	b.free.Store(size)
	return b
}

// TryAcquire is Acquire for a request that needs no wait. Otherwise it takes nothing.
func (b *Budget) TryAcquire(n int64) (granted int64, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.queue.Len() > 0 && b.policy != FirstFit {
		return 0, false
	}
	return b.take(n)
}

// Acquire waits for n bytes and returns the amount to release. That is less than n under Partial,
// or if n exceeds the budget's size. ctx limits only the wait: a request that fits succeeds even if
// ctx has ended.
func (b *Budget) Acquire(ctx context.Context, n int64) (granted int64, err error) {
	granted, ok := b.TryAcquire(n)
	if ok {
		return granted, nil
	}
	w := &waiter{n: n, ready: make(chan struct{})}
	b.mu.Lock()
	e := b.queue.PushBack(w)
	b.serveWaiters() // bytes may have been released since TryAcquire
	b.mu.Unlock()

	select {
	case <-w.ready:
		return w.n, nil
	case <-ctx.Done():
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	select {
	case <-w.ready: // granted at the last moment
		return w.n, nil
	default:
	}
	b.queue.Remove(e)
	b.starved = b.policy == Partial
	b.serveWaiters() // this waiter may have blocked smaller ones
	return 0, context.Cause(ctx)
}

// Release returns n bytes. A negative n takes bytes without waiting, and may overdraw the budget.
func (b *Budget) Release(n int64) {
	if n == 0 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	free := b.free.Load() + n
	if free > b.size && b.policy != Partial {
		panic("BUG: released more bytes than were acquired")
	}
	// A Partial grant belongs to a result, and two copies of that result may both release it.
	free = min(free, b.size)
	b.free.Store(free)
	b.starved = b.starved && free <= 0
	b.serveWaiters()
}

// Size returns the limit in bytes.
func (b *Budget) Size() int64 { return b.size }

// Held returns the bytes that are acquired. It takes no lock.
func (b *Budget) Held() int64 { return b.size - b.free.Load() }

// Wanted reports whether a request waits. Under Partial, a request that gave up still counts until
// bytes are free again.
func (b *Budget) Wanted() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.queue.Len() > 0 || b.starved
}

// take grants a request, if the free bytes allow it. The caller holds mu.
func (b *Budget) take(n int64) (granted int64, ok bool) {
	free := b.free.Load()
	if b.policy == Partial {
		granted, ok = min(n, max(free/partialDivisor, partialMin)), free > 0
	} else {
		granted = min(n, b.size)
		ok = granted <= free
	}
	if !ok {
		return 0, false
	}
	b.free.Add(-granted)
	return granted, true
}

// serveWaiters grants the waiting requests that the policy admits. The caller holds mu.
func (b *Budget) serveWaiters() {
	for e := b.queue.Front(); e != nil; {
		w, next := e.Value.(*waiter), e.Next()
		granted, ok := b.take(w.n)
		if ok {
			w.n = granted
			b.queue.Remove(e)
			close(w.ready)
		} else if b.policy != FirstFit {
			return
		}
		e = next
	}
}
