// Package wait has the sleep that a context ends.
package wait

import (
	"context"
	"time"
)

// Sleep returns after d, or when ctx ends. The caller checks ctx if the difference matters.
func Sleep(ctx context.Context, d time.Duration) {
	if d <= 0 {
		return
	}
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
