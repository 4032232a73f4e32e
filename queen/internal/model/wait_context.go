package model

import "context"

type waitContextKey struct{}

// WithWaitContext makes a pop wait for messages under waits, which must end when ctx does. Ending it earlier
// interrupts none of the pop's SQL calls.
func WithWaitContext(ctx, waits context.Context) context.Context {
	return context.WithValue(ctx, waitContextKey{}, waits)
}

// WaitContext returns the context of WithWaitContext, or else ctx.
func WaitContext(ctx context.Context) context.Context {
	if waits, ok := ctx.Value(waitContextKey{}).(context.Context); ok {
		return waits
	}
	return ctx
}
