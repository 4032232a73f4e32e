// Package wait has the cancellable sleep and the retry backoff of store and the packages below it.
package wait

import (
	"context"
	"time"
)

// Sleep waits for d. It returns the error of ctx if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// Backoff returns the pause that follows previous: twice as long, from shortest up to longest. Pass
// zero for the first pause.
func Backoff(previous, shortest, longest time.Duration) time.Duration {
	return min(max(2*previous, shortest), longest)
}
