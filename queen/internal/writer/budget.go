package writer

import (
	"context"
	"fmt"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"queenmq/queen/internal/model"
)

// budget limits the bytes that are accepted but not yet committed. Callers wait in
// FIFO order. A request larger than the limit takes the whole budget and passes alone.
type budget struct {
	limit int
	sem   *semaphore.Weighted
	used  atomic.Int64 // bytes held, for error messages
}

func newBudget(limit int) *budget {
	return &budget{limit: limit, sem: semaphore.NewWeighted(int64(limit))}
}

func (b *budget) weight(n int) int64 { return int64(min(n, b.limit)) }

// tryAcquire reserves n bytes if that needs no wait. A request for zero bytes never waits.
func (b *budget) tryAcquire(n int) bool {
	if n > 0 && !b.sem.TryAcquire(b.weight(n)) {
		return false
	}
	b.used.Add(int64(n))
	return true
}

// acquire reserves n bytes. ctx limits only the wait: a request that fits succeeds even
// if ctx has ended.
func (b *budget) acquire(ctx context.Context, n int) error {
	if b.tryAcquire(n) {
		return nil
	}
	if b.sem.Acquire(ctx, b.weight(n)) != nil {
		return fmt.Errorf("%w: %d bytes are waiting to be stored and the limit is %d; retry later", model.ErrOverloaded, b.used.Load(), b.limit)
	}
	b.used.Add(int64(n))
	return nil
}

// shrink reduces a reservation to a smaller size.
func (b *budget) shrink(from, to int) {
	b.used.Add(int64(to - from))
	b.sem.Release(b.weight(from) - b.weight(to))
}

// release returns a whole reservation of n bytes.
func (b *budget) release(n int) { b.shrink(n, 0) }
