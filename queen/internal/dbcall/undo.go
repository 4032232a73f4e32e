package dbcall

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"queenmq/store/delay"
)

const (
	undosMax       = 100_000 // further deliveries stay counted
	undoRetryPause = 100 * time.Millisecond
	undoWaitMax    = time.Second     // of a consumer, for the calls of its group
	undoDrainMax   = 2 * time.Second // at shutdown
)

// UndoQueue runs the idempotent calls that take back unsent deliveries, until they succeed. It also retries the
// failed ack of an AutoAck pop that had to be sent.
type UndoQueue struct {
	log       *slog.Logger
	timeout   time.Duration // of one attempt
	added     chan struct{} // capacity 1
	extraWait atomic.Int64  // nanoseconds that a test adds to undoWaitMax

	mu      sync.Mutex
	pending []*undo // guarded by mu; only Run removes entries
}

type undo struct {
	group string
	call  func(context.Context) error
	done  chan struct{}
}

// NewUndoQueue returns an empty queue. Start its Run method.
func NewUndoQueue(log *slog.Logger, callTimeout time.Duration) *UndoQueue {
	return &UndoQueue{log: log, timeout: callTimeout, added: make(chan struct{}, 1)}
}

// Do runs call, even if ctx has ended, and queues it if it fails.
func (q *UndoQueue) Do(ctx context.Context, group string, call func(context.Context) error) {
	if err := q.attempt(context.WithoutCancel(ctx), call); err != nil {
		q.Add(group, call)
	}
}

// Add queues a call.
func (q *UndoQueue) Add(group string, call func(context.Context) error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.pending) < undosMax {
		q.pending = append(q.pending, &undo{group, call, make(chan struct{})})
	}
	select {
	case q.added <- struct{}{}:
	default:
	}
}

// Await briefly waits for a group's queued calls, so that its next delivery has the right count.
func (q *UndoQueue) Await(ctx context.Context, group string) {
	for _, u := range slices.Backward(q.snapshot()) {
		if u.group == group {
			select {
			case <-u.done:
			case <-ctx.Done():
			case <-time.After(undoWaitMax + time.Duration(q.extraWait.Load())):
			}
			return
		}
	}
}

// Run works off the queue until ctx ends, and then makes a last attempt.
func (q *UndoQueue) Run(ctx context.Context) {
	logError := ErrorLogger(q.log, "release unsent messages")
	for ctx.Err() == nil {
		if err := q.drain(ctx); err != nil && ctx.Err() == nil {
			logError(err)
			delay.Sleep(ctx, undoRetryPause)
			continue
		}
		select {
		case <-q.added:
		case <-ctx.Done():
		}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoDrainMax)
	defer cancel()
	if err := q.drain(ctx); err != nil {
		q.log.Warn("unsent messages were not released, or an autoAck was not stored; those deliveries may count as failed", "attempts", len(q.snapshot()), "error", err)
	}
}

// snapshot needs no copy, because entries are never overwritten.
func (q *UndoQueue) snapshot() []*undo {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.pending
}

// drain stops at the first failure, and moves that call to the back.
func (q *UndoQueue) drain(ctx context.Context) error {
	for _, u := range q.snapshot() {
		err := q.attempt(ctx, u.call)
		q.mu.Lock()
		q.pending = q.pending[1:]
		if err != nil {
			q.pending = append(q.pending, u)
		}
		q.mu.Unlock()
		if err != nil {
			return err
		}
		close(u.done)
	}
	return nil
}

func (q *UndoQueue) attempt(ctx context.Context, call func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, q.timeout)
	defer cancel()
	return call(ctx)
}
