package queen

import (
	"context"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/queentype"
)

// Package [queentype] documents the fields and methods of these types.
type (
	PopRequest = queentype.PopRequest
	PopAcks    = queentype.PopAcks
	Popped     = queentype.Popped
	AckStatus  = queentype.AckStatus
	Ack        = queentype.Ack
	Acked      = queentype.Acked
	Extended   = queentype.Extended
)

// The outcomes that a consumer can report.
const (
	AckCompleted = queentype.AckCompleted
	AckFailed    = queentype.AckFailed // counts as a failure; dead-lettered past the retry limit
	AckRetry     = queentype.AckRetry  // redelivered without counting as a failure
	AckDead      = queentype.AckDead   // dead-lettered immediately
	// AckPostpone is AckRetry, except that the delivery does not count towards MaxDeliveries.
	AckPostpone = queentype.AckPostpone
)

// Ack returns one result per ack, in order. All acks share one idempotent SQL call, which
// is retried until its outcome is known. Each cursor succeeds or fails independently.
func (e *Engine) Ack(ctx context.Context, acks []Ack) []Acked {
	return e.delivery.Ack(ctx, acks)
}

// Extend makes a live lease last at least the given time from now; 0 means its original
// duration. An ended lease is not an error and reports zero partitions.
func (e *Engine) Extend(ctx context.Context, lease uuid.UUID, by time.Duration) (x Extended, err error) {
	return e.delivery.Extend(ctx, lease, by)
}

// Release undoes a lease whose messages never reached the consumer. If the database is
// unreachable, the engine retries in the background.
func (e *Engine) Release(ctx context.Context, lease uuid.UUID) {
	e.delivery.Release(ctx, lease)
}

// Pop leases one batch from each of up to r.Partitions partitions, under a single lease.
// It waits up to r.Wait without holding a database connection, and returns no batches on
// timeout. A missing queue counts as empty. A canceled caller gets no lease.
func (e *Engine) Pop(ctx context.Context, r PopRequest) ([]Popped, error) {
	return e.delivery.Pop(ctx, r)
}
