package model

import "context"

type noReadAheadKey struct{}

// WithoutReadAhead marks reads that need no following segments. Reading those from the object store
// would delay the reads that are needed.
func WithoutReadAhead(ctx context.Context) context.Context {
	return context.WithValue(ctx, noReadAheadKey{}, true)
}

// SkipsReadAhead reports whether ctx comes from WithoutReadAhead.
func SkipsReadAhead(ctx context.Context) bool { return ctx.Value(noReadAheadKey{}) != nil }
