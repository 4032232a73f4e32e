package budget

import (
	"sync"
	"time"
)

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
