// Package delay has the engine's cancellable sleep and its exponential backoff.
package delay

import (
	"context"
	"time"
)

// Sleep returns after d, or as soon as ctx ends.
func Sleep(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done():
	}
}

// Backoff is a series of delays that doubles from Min to Max.
type Backoff struct{ Min, Max time.Duration }

// Delay returns the delay before a retry. The first retry has the number 0.
func (b Backoff) Delay(retry int) time.Duration {
	d := b.Min
	for ; retry > 0 && d != b.Max; retry-- {
		d = min(2*d, b.Max)
	}
	return d
}
