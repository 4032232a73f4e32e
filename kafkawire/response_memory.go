package kafkawire

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"queenmq/queen/budget"
)

// responseMemory limits the memory of responses being built or written, across all
// connections.
//
// The size of a response is unknown until it is built. A request therefore reserves an
// estimate based on recent responses, and corrects it afterwards. Records are not counted,
// because the engine limits them. Neither are responses that fit the connection's write
// buffer.
type responseMemory struct {
	budget      *budget.Budget
	waitMax     time.Duration // a longer wait for memory closes the connection
	slowTimeout time.Duration // see slowReaderTimeout
}

// slowReaderTimeout is how long a client may take to read a large response while other
// requests wait for memory.
const slowReaderTimeout = 5 * time.Second

// responseBuildFactor estimates the memory needed to build a response, per encoded byte.
const responseBuildFactor = 4

// errResponseMemory closes a connection whose response waited too long for memory.
var errResponseMemory = errors.New("timed out waiting for response memory: ReplyBytesMax is used up by responses that clients are not reading")

func newResponseMemory(cfg *Config) *responseMemory {
	return &responseMemory{budget: budget.New(cfg.ReplyBytesMax, budget.FIFO), waitMax: cfg.InFlightWait, slowTimeout: slowReaderTimeout}
}

// acquire waits for n bytes and stores the reserved amount in *held, which must be zero.
func (r *responseMemory) acquire(ctx context.Context, held *int64, n int64) error {
	if n <= writeBufferBytes {
		return nil
	}
	ctx, stop := context.WithTimeoutCause(ctx, r.waitMax, errResponseMemory)
	defer stop()
	var err error
	*held, err = r.budget.Acquire(ctx, n)
	return err
}

// resize changes a reservation to n bytes without waiting.
func (r *responseMemory) resize(held *int64, n int64) {
	if n <= writeBufferBytes {
		n = 0
	}
	r.budget.Release(*held - n)
	*held = n
}

// abortOnPressure calls abort once if slowTimeout has passed and other requests wait for
// memory. It never calls abort after stop has returned.
func (r *responseMemory) abortOnPressure(abort func()) (stop func()) {
	var mu sync.Mutex // guards stopped and timer
	stopped := false
	var timer *time.Timer
	mu.Lock()
	defer mu.Unlock()
	timer = time.AfterFunc(r.slowTimeout, func() {
		mu.Lock()
		defer mu.Unlock()
		switch {
		case stopped:
		case r.budget.Wanted():
			abort()
		default:
			timer.Reset(r.slowTimeout / 5)
		}
	})
	return func() {
		mu.Lock()
		defer mu.Unlock()
		stopped = true
		timer.Stop()
	}
}

// reserveWhen selects when memory for a response is reserved.
type reserveWhen int8

const (
	reserveBeforeHandler reserveWhen = iota // the default
	reserveAfterHandler                     // for handlers that can wait a long time
	reserveInHandler                        // the handler knows the size and reserves it
)

// sizeEstimate is a decaying maximum of recent response sizes.
type sizeEstimate struct{ bytes atomic.Int64 }

// observe records a response size. The maximum decays by a tenth per response.
func (l *sizeEstimate) observe(n int64) {
	was := l.bytes.Load()
	l.bytes.Store(max(n, was-was/10-1, 0))
}
