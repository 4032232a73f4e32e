package store

import (
	"context"
	"strconv"
	"strings"
	"time"
)

var writeDeadlineSQL = statement("write_deadline")

type writeDeadlineKey struct{}

// WithWriteDeadline returns a context with which PostgreSQL refuses a call that arrives after deadline, by its own
// clock. The call then fails with ErrUnavailable. Unlike a deadline of the context, this stops a call that was
// already sent. It applies to appends, transactions, key-value operations and changes of timers.
func WithWriteDeadline(ctx context.Context, deadline time.Time) context.Context {
	return context.WithValue(ctx, writeDeadlineKey{}, deadline)
}

// uploadRateMin, in bytes a second, extends the deadline of a large call, which could otherwise never arrive in time.
const uploadRateMin = 4 << 20

// beforeDeadline adds the check of the context's write deadline to a SELECT that has no WHERE clause. data is
// the call's payload.
func beforeDeadline(ctx context.Context, sql string, args []any, data ...[]byte) (string, []any) {
	deadline, ok := ctx.Value(writeDeadlineKey{}).(time.Time)
	if !ok {
		deadline = time.Unix(1<<37, 0) // thousands of years ahead
	}
	for _, d := range data {
		deadline = deadline.Add(time.Duration(len(d)) * time.Second / uploadRateMin)
	}
	_, check, _ := strings.Cut(writeDeadlineSQL, "SELECT 'placeholder for the write'")
	return sql + strings.ReplaceAll(check, "$1", "$"+strconv.Itoa(len(args)+1)), append(args, deadline)
}
