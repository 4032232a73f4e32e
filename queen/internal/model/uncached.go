package model

import "context"

type uncachedKey struct{}

// WithoutQueueCache makes the engine's Queues read PostgreSQL, and fail if it cannot. Use it to derive a
// change from a queue's options. It is a context value, so that it passes through an application's own engine.
func WithoutQueueCache(ctx context.Context) context.Context {
	return context.WithValue(ctx, uncachedKey{}, true)
}

// SkipsQueueCache reports whether ctx comes from WithoutQueueCache.
func SkipsQueueCache(ctx context.Context) bool { return ctx.Value(uncachedKey{}) != nil }
