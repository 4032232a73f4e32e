package reader

import (
	"context"
	"fmt"
	"time"

	"queenmq/queen/budget"
	"queenmq/queen/queentype"
)

// Parameters of the response budget.
const (
	reserveTimeout = 10 * time.Second // longest wait for memory
	// DecodedSizeFactor is the memory reserved per stored byte of a decoded response: one byte
	// for the row, up to two decompressed, and one for the text.
	DecodedSizeFactor = 4
	pageBytesMax      = 8 << 20 // of a page of a list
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
		return 0, fmt.Errorf("%w: response memory is exhausted by clients that read slowly; retry later", queentype.ErrUnavailable)
	}
}

// Reserve adds up to want bytes to a and returns how many. If no memory is free, it waits
// up to 10 seconds and then returns ErrUnavailable.
func (r *ResponseBudget) Reserve(ctx context.Context, a *queentype.AnswerRoom, want int) (int, error) {
	n, err := r.grant(ctx, want)
	r.bytes.Assign(a, n)
	return n, err
}

// Available returns how many of want bytes Reserve would grant now.
func (r *ResponseBudget) Available(want int) int {
	n, _ := r.bytes.TryAcquire(int64(want))
	r.bytes.Release(n)
	return int(n)
}

// Page reserves memory for a page of a list, as Reserve does. The caller must close the page. keep may be nil.
func (r *ResponseBudget) Page(ctx context.Context, keep *queentype.AnswerRoom) (*budget.Page, error) {
	n, err := r.grant(ctx, DecodedSizeFactor*pageBytesMax)
	if err != nil {
		return nil, err
	}
	return r.bytes.NewPage(n, n/DecodedSizeFactor, keep), nil
}

// Adjust replaces a grant of n bytes with the number actually used.
func (r *ResponseBudget) Adjust(a *queentype.AnswerRoom, n, used int) {
	r.bytes.Release(int64(n - used))
	r.bytes.Assign(a, used-n)
}

// transfer replaces the bytes of from, if it has any, with used bytes in to.
func (r *ResponseBudget) transfer(from, to *queentype.AnswerRoom, used int) {
	if n := budget.Reserved(from); n != 0 {
		r.bytes.Release(int64(n - used))
		r.bytes.Assign(from, -n)
		r.bytes.Assign(to, used)
	}
}
