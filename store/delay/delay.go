// Package delay has the cancellable sleep, the retry backoff and the timeout that progress restarts. It is for Queen's
// own packages, and may change in any release.
package delay

import (
	"context"
	"time"
)

// Sleep returns after d, or with the error of ctx as soon as that ends.
func Sleep(ctx context.Context, d time.Duration) error {
	if d <= 0 {
		return ctx.Err()
	}
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Backoff is a series of delays that doubles from Min to Max.
type Backoff struct{ Min, Max time.Duration }

// Delay returns the delay before a retry. The first retry has the number 0.
func (b Backoff) Delay(retry int) time.Duration {
	d := b.Min
	for ; retry > 0 && d != b.Max; retry-- {
		d = b.After(d)
	}
	return d
}

// After returns the delay that follows previous, or Min if previous is zero.
func (b Backoff) After(previous time.Duration) time.Duration {
	return min(max(2*previous, b.Min), b.Max)
}
