package budget

import (
	"sync"
	"time"
)

// Reservation is one response's share of a budget. The zero value is empty.
type Reservation struct {
	budget *Budget
	n      int
}

// Assign adds n bytes that the caller has acquired to a, which then releases them. n may be negative.
func (b *Budget) Assign(a *Reservation, n int) {
	a.budget = b
	a.n += n
}

// Reserved returns the bytes that a holds.
func Reserved(a *Reservation) int { return a.n }

// Release frees the reserved bytes. It is idempotent.
func (a *Reservation) Release() {
	if a.n != 0 {
		a.budget.Release(int64(a.n))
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
	return a.budget.CutWhenWanted(cut)
}

const (
	// slowReaderTimeout is how long a client may take to read a response while other requests
	// wait for memory.
	slowReaderTimeout       = 5 * time.Second
	slowReaderCheckInterval = time.Second
)

// CutWhenWanted watches a response that holds bytes of b while it is sent. It calls cut once if 5
// seconds have passed and b is [Budget.Wanted]. cut must not block. It is never called after stop
// returns, so the connection can then be reused.
func (b *Budget) CutWhenWanted(cut func()) (stop func()) {
	var mu sync.Mutex     // guards timer and is held during cut
	var timer *time.Timer // nil after stop
	mu.Lock()
	defer mu.Unlock()
	timer = time.AfterFunc(slowReaderTimeout, func() {
		mu.Lock()
		defer mu.Unlock()
		switch {
		case timer == nil:
		case b.Wanted():
			cut()
		default:
			timer.Reset(slowReaderCheckInterval)
		}
	})
	return func() {
		mu.Lock()
		defer mu.Unlock()
		timer.Stop()
		timer = nil
	}
}
