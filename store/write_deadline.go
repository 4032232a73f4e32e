package store

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
)

var writeDeadlineSQL = statement("write_deadline")

type writeDeadlineKey struct{}

// WithWriteDeadline returns a context with which PostgreSQL refuses a call that arrives after deadline, by its own
// clock. The call then fails with ErrUnavailable. Unlike a deadline of the context, this stops a call that was
// already sent. It applies to appends, transactions, key-value operations and changes of timers.
func WithWriteDeadline(ctx context.Context, deadline time.Time) context.Context {
	return WithWriteDeadlineFunc(ctx, func() time.Time { return deadline })
}

// WithWriteDeadlineFunc is WithWriteDeadline for a deadline that moves. It calls deadline once the call has its
// connection, because the wait for one can be long while commits are slow.
func WithWriteDeadlineFunc(ctx context.Context, deadline func() time.Time) context.Context {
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

// beforeDeadline adds the check of the context's write deadline to a SELECT that has no WHERE clause. data is
// the call's payload.
func beforeDeadline(ctx context.Context, sql string, args []any, data ...[]byte) (string, []any) {
	var deadline writeDeadline
	deadline.at, _ = ctx.Value(writeDeadlineKey{}).(func() time.Time)
	for _, d := range data {
		deadline.upload += time.Duration(len(d)) * time.Second / uploadRateMin
	}
	_, check, _ := strings.Cut(writeDeadlineSQL, "SELECT 'placeholder for the write'")
	return sql + strings.ReplaceAll(check, "$1", "$"+strconv.Itoa(len(args)+1)), append(args, deadline)
}
