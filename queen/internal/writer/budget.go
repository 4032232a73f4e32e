package writer

import (
	"context"
	"fmt"

	"queenmq/queen/budget"
	"queenmq/queen/queentype"
)

// writeBudget limits the bytes that are accepted but not yet committed. Callers wait in FIFO
// order. A request larger than the limit waits for the whole budget and overdraws it, so it passes alone.
type writeBudget struct{ bytes *budget.Budget }

func newBudget(limit int) writeBudget { return writeBudget{budget.New(int64(limit), budget.FIFO)} }

// tryAcquire reserves n bytes if that needs no wait.
func (b writeBudget) tryAcquire(n int) bool {
	if n == 0 {
		return true
	}
	granted, ok := b.bytes.TryAcquire(int64(n))
	if ok {
		b.resize(int(granted), n)
	}
	return ok
}

// acquire reserves n bytes. ctx limits only the wait. A request for zero bytes never waits.
func (b writeBudget) acquire(ctx context.Context, n int) error {
	if n == 0 {
		return nil
	}
	granted, err := b.bytes.Acquire(ctx, int64(n))
	if err != nil {
		return fmt.Errorf("%w: %d bytes are waiting to be stored and the limit is %d; retry later", queentype.ErrOverloaded, b.bytes.Held(), b.bytes.Size())
	}
	b.resize(int(granted), n)
	return nil
}

// resize changes the size of a reservation without waiting.
func (b writeBudget) resize(from, to int) { b.bytes.Release(int64(from - to)) }

// release returns a whole reservation of n bytes.
func (b writeBudget) release(n int) { b.resize(n, 0) }

// Unstored returns the bytes that are accepted but not yet committed.
func (w *Writer) Unstored() int64 { return w.budget.bytes.Held() }
