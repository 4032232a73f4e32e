package model

import "context"

type waitingKey struct{}

// WithoutWaitingOffsets keeps the engine's GroupPositions from listing the offsets that wait for a retry or a key, which
// may be millions. PartitionLag.Status is then valid only after LoadWaiting of its private state. It is a context value,
// so that it passes through an application's own engine.
func WithoutWaitingOffsets(ctx context.Context) context.Context {
	return context.WithValue(ctx, waitingKey{}, true)
}

// SkipsWaitingOffsets reports whether ctx comes from WithoutWaitingOffsets.
func SkipsWaitingOffsets(ctx context.Context) bool { return ctx.Value(waitingKey{}) != nil }
