package queen

import (
	"context"
	"time"

	"github.com/google/uuid"
)

// Engine is a broker without its listeners. It is safe for concurrent use.
type Engine struct {
	// Services is for Queen's listeners. Only the methods that Engine itself declares are promised.
	*Services
}

// Push stores messages and returns one result per message, in order. Within a request the
// first message with a given queue, partition and id wins, even without a dedup window.
//
// If ctx ends first, every result is [ErrOutcomeUnknown]. The write may then continue, so the
// caller must not modify msgs.
func (e *Engine) Push(ctx context.Context, msgs []Message) []Pushed { return e.Writer.Push(ctx, msgs) }

// Pop leases one batch from each of up to r.Partitions partitions, under a single lease.
// It waits up to r.Wait without holding a database connection, and returns no batches on
// timeout. A missing queue counts as empty. A canceled caller gets no lease.
func (e *Engine) Pop(ctx context.Context, r PopRequest) ([]Popped, error) {
	return e.Leases.Pop(ctx, r)
}

// Ack returns one result per ack, in order. All acks share one idempotent SQL call, which
// is retried until its outcome is known. The acks of each partition succeed or fail independently.
func (e *Engine) Ack(ctx context.Context, acks []Ack) []Acked { return e.Leases.Ack(ctx, acks) }

// Extend makes a live lease last at least the given time from now; 0 means its original
// duration. An ended lease is not an error and reports zero partitions.
func (e *Engine) Extend(ctx context.Context, lease uuid.UUID, by time.Duration) (Extended, error) {
	return e.Leases.Extend(ctx, lease, by)
}

// Close flushes accepted writes until ctx ends, then stops the engine. Stop the listeners first.
func (e *Engine) Close(ctx context.Context) error { return e.Services.Close(ctx) }
