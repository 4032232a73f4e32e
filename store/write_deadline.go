package store

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
)

type writeDeadlineKey struct{}

// WithWriteDeadline returns a context with which PostgreSQL refuses a call that arrives after deadline, by its own
// clock. The call then fails with ErrUnavailable. Unlike a deadline of the context, this stops a call that was
// already sent. It applies to appends, transactions, key-value operations and changes of timers.
//
// It calls deadline once the call has its connection, because the wait for one can be long while commits are slow.
func WithWriteDeadline(ctx context.Context, deadline func() time.Time) context.Context {
	return context.WithValue(ctx, writeDeadlineKey{}, deadline)
}

// writeDeadline is a parameter that gets its value when it is encoded.
type writeDeadline struct {
	at     func() time.Time // nil for none
	upload time.Duration
}

func (d writeDeadline) TimestamptzValue() (pgtype.Timestamptz, error) {
	if d.at == nil {
		return pgtype.Timestamptz{InfinityModifier: pgtype.Infinity, Valid: true}, nil
	}
	return pgtype.Timestamptz{Time: d.at().Add(d.upload), Valid: true}, nil
}

// uploadRateMin, in bytes a second, extends the deadline of a large call, which could otherwise never arrive in time.
const uploadRateMin = 4 << 20

// deadlineOf returns the context's write deadline, as the argument @deadline of a statement. data is the call's
// payload. The statement first compares the time itself, which saves the call of refuse_late_write.
func deadlineOf(ctx context.Context, data ...[]byte) writeDeadline {
	var deadline writeDeadline
	deadline.at, _ = ctx.Value(writeDeadlineKey{}).(func() time.Time)
	for _, d := range data {
		deadline.upload += time.Duration(len(d)) * time.Second / uploadRateMin
	}
	return deadline
}
