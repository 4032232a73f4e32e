// Package progress limits the time of each step of a request, instead of the time of the whole
// request. It serves operations that visit every partition of a queue.
package progress

import (
	"context"
	"time"
)

type key struct{}

// WithTimeout returns a context that ends with cause once timeout passes without a [Report].
func WithTimeout(parent context.Context, timeout time.Duration, cause error) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	timer := time.AfterFunc(timeout, func() { cancel(cause) })
	return context.WithValue(ctx, key{}, func() { timer.Reset(timeout) }), func() {
		timer.Stop()
		cancel(nil)
	}
}

// Report restarts the timeout of a context from [WithTimeout]. It has no effect on other contexts.
func Report(ctx context.Context) {
	if restart, ok := ctx.Value(key{}).(func()); ok {
		restart()
	}
}
