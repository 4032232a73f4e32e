package model

import "context"

type conversionPauseKey struct{}

// WithConversionPause makes the engine's ConvertGroup pause a group that has running jobs. It is a context value, so that
// it passes through an application's own engine.
func WithConversionPause(ctx context.Context) context.Context {
	return context.WithValue(ctx, conversionPauseKey{}, true)
}

// PausesForConversion reports whether ctx comes from WithConversionPause.
func PausesForConversion(ctx context.Context) bool { return ctx.Value(conversionPauseKey{}) != nil }
