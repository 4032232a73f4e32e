package objects

import (
	"context"
	"fmt"
	"time"
)

// ErrStalled is the cause of a context that [WithStallTimeout] has ended.
var ErrStalled = fmt.Errorf("the object store makes no progress: %w", context.DeadlineExceeded)

type progressKey struct{}

// Progress reports that a request has transferred bytes. A Store calls it during long transfers.
func Progress(ctx context.Context) {
	if report, ok := ctx.Value(progressKey{}).(func()); ok {
		report()
	}
}

// OnProgress returns a context for which [Progress] also calls report.
func OnProgress(ctx context.Context, report func()) context.Context {
	return context.WithValue(ctx, progressKey{}, func() {
		report()
		Progress(ctx)
	})
}

// WithStallTimeout returns a context that ends once timeout passes without [Progress].
func WithStallTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	limited, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(timeout, func() { cancel(ErrStalled) })
	return OnProgress(limited, func() { timer.Reset(timeout) }), func() {
		timer.Stop()
		cancel(nil)
	}
}
