package console

import (
	"context"
	"time"
)

// countWait limits how long a page waits for counts. Counting continues, and a refresh of the page shows the result.
const countWait = 5 * time.Second

// awaitCount returns the result of count, or nil and no error if that takes too long.
func awaitCount[T any](r *request, count func(context.Context) (*T, error)) (*T, error) {
	ctx, cancel := context.WithTimeout(r.ctx, r.console.countWait)
	defer cancel()
	result, err := count(ctx)
	if ctx.Err() != nil && r.ctx.Err() == nil {
		return result, nil
	}
	return result, err
}
