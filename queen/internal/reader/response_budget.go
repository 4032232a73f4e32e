package reader

import (
	"context"
	"fmt"
	"time"

	"queenmq/queen/internal/budget"
	"queenmq/queen/internal/model"
)

// Parameters of the response budget.
const (
	reserveTimeout = 10 * time.Second // longest wait for memory
	// DecodedSizeFactor is the memory reserved per stored byte of a decoded response: one byte
	// for the row, up to two decompressed, and one for the text.
	DecodedSizeFactor = 4
)

// ResponseBudget limits the memory of responses being built or sent, so clients that stop
// reading cannot exhaust the broker. Each request gets a fraction of the free bytes: under
// pressure responses shrink, and requests wait only when nothing is free. The budget can
// be overdrawn, because a first batch is always returned whole.
//
// Cached segments count too, because a slow client keeps them in memory after eviction.
// The budget is global because no useful share per connection fits thousands of
// connections.
type ResponseBudget struct{ bytes *budget.Budget }

// NewResponseBudget returns a budget of bytesMax bytes.
func NewResponseBudget(bytesMax int) *ResponseBudget {
	return &ResponseBudget{budget.New(int64(bytesMax), budget.Partial)}
}

// grant takes up to want bytes.
func (r *ResponseBudget) grant(ctx context.Context, want int) (int, error) {
	n, ok := r.bytes.TryAcquire(int64(want))
	if ok {
		return int(n), nil
	}
	waiting, cancel := context.WithTimeout(ctx, reserveTimeout)
	defer cancel()
	n, err := r.bytes.Acquire(waiting, int64(want))
	switch {
	case err == nil:
		return int(n), nil
	case ctx.Err() != nil:
		return 0, fmt.Errorf("wait for response memory: %w", context.Cause(ctx))
	default:
		return 0, fmt.Errorf("%w: response memory is exhausted by clients that read slowly; retry later", model.ErrUnavailable)
	}
}

// Reservation is one response's share of the response budget. The zero value is empty.
// Release it once the response is sent or abandoned.
type Reservation struct {
	budget   *ResponseBudget
	n        int
	bytesMax int // the read's effective byte limit
}

// Reserve adds up to want bytes to a and returns how many. If no memory is free, it waits
// up to 10 seconds and then returns ErrUnavailable.
func (r *ResponseBudget) Reserve(ctx context.Context, a *Reservation, want int) (int, error) {
	n, err := r.grant(ctx, want)
	a.budget = r
	a.n += n
	return n, err
}

// Adjust replaces a grant of n bytes with the number actually used.
func (r *ResponseBudget) Adjust(a *Reservation, n, used int) {
	r.bytes.Release(int64(n - used))
	a.n += used - n
}

// Release frees the reserved bytes. It is idempotent.
func (a *Reservation) Release() {
	if a.n != 0 {
		a.budget.bytes.Release(int64(a.n))
		a.n = 0
	}
}

// CutWhenWanted calls cut once if the response is still being sent after 5 seconds and
// other requests are waiting for memory. cut must not block. It is never called after stop
// returns, so the connection can then be reused.
func (a *Reservation) CutWhenWanted(cut func()) (stop func()) {
	if a.budget == nil {
		return func() {}
	}
	return a.budget.bytes.CutWhenWanted(cut)
}
