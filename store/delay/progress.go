package delay

import (
	"context"
	"time"
)

type progressKey struct{}

// WithProgressTimeout returns a context that ends with cause once timeout passes without a [ReportProgress].
// It limits each step of a request that visits every partition of a queue, instead of the whole request.
func WithProgressTimeout(parent context.Context, timeout time.Duration, cause error) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	timer := time.AfterFunc(timeout, func() { cancel(cause) })
	return context.WithValue(ctx, progressKey{}, func() { timer.Reset(timeout) }), func() {
		timer.Stop()
		cancel(nil)
	}
}

// ReportProgress restarts the timeout of a context from [WithProgressTimeout]. It has no effect on other contexts.
func ReportProgress(ctx context.Context) {
	if restart, ok := ctx.Value(progressKey{}).(func()); ok {
		restart()
	}
}
