package reader

import (
	"context"
	"fmt"
	"sync"
	"time"

	"queenmq/queen/internal/model"
)

// Parameters of the response budget.
const (
	grantDivisor   = 8                // a grant is at most the free bytes divided by this
	grantMin       = 64 << 10         // lower bound of that cap
	reserveTimeout = 10 * time.Second // longest wait for memory
	// slowClientTimeout is how long a client may take to read a response while other requests
	// wait for memory.
	slowClientTimeout       = 5 * time.Second
	slowClientCheckInterval = time.Second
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
type ResponseBudget struct {
	mu    sync.Mutex
	free  int
	freed chan struct{} // closed when memory is available again; nil if no request has waited
}

// NewResponseBudget returns a budget of bytesMax bytes.
func NewResponseBudget(bytesMax int) *ResponseBudget { return &ResponseBudget{free: bytesMax} }

// grant takes up to want bytes.
func (r *ResponseBudget) grant(ctx context.Context, want int) (int, error) {
	var timeout <-chan time.Time
	for {
		r.mu.Lock()
		if r.free > 0 {
			n := min(want, max(r.free/grantDivisor, grantMin))
			r.free -= n
			r.mu.Unlock()
			return n, nil
		}
		if r.freed == nil {
			r.freed = make(chan struct{})
		}
		freed := r.freed
		r.mu.Unlock()
		if timeout == nil {
			timer := time.NewTimer(reserveTimeout)
			defer timer.Stop()
			timeout = timer.C
		}
		select {
		case <-freed:
		case <-timeout:
			return 0, fmt.Errorf("%w: response memory is exhausted by clients that read slowly; retry later", model.ErrUnavailable)
		case <-ctx.Done():
			return 0, fmt.Errorf("wait for response memory: %w", context.Cause(ctx))
		}
	}
}

// release returns n bytes to the budget. A negative n takes bytes without waiting.
func (r *ResponseBudget) release(n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.free += n
	if r.free > 0 && r.freed != nil {
		close(r.freed)
		r.freed = nil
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
	r.release(n - used)
	a.n += used - n
}

// Release frees the reserved bytes. It is idempotent.
func (a *Reservation) Release() {
	if a.n != 0 {
		a.budget.release(a.n)
		a.n = 0
	}
}

// CutWhenWanted calls cut once if the response is still being sent after 5 seconds and
// other requests are waiting for memory. cut must not block. It is never called after stop
// returns, so the connection can then be reused.
func (a *Reservation) CutWhenWanted(cut func()) (stop func()) {
	r := a.budget
	if r == nil {
		return func() {}
	}
	var mu sync.Mutex // guards timer and is held during cut
	var timer *time.Timer
	check := func() {
		mu.Lock()
		defer mu.Unlock()
		switch {
		case timer == nil:
		case r.hasWaiters():
			cut()
		default:
			timer.Reset(slowClientCheckInterval)
		}
	}
	mu.Lock()
	timer = time.AfterFunc(slowClientTimeout, check)
	mu.Unlock()
	return func() {
		mu.Lock()
		defer mu.Unlock()
		timer.Stop()
		timer = nil
	}
}

func (r *ResponseBudget) hasWaiters() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.freed != nil
}
