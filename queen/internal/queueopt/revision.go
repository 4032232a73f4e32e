package queueopt

import (
	"context"

	"queenmq/queen/queentype"
)

// Revision brings a patch that was derived from a queue's options up to date with the current ones.
type Revision func(p *queentype.OptionsPatch, current *queentype.Queue) error

type revisionKey struct{}

// WithRevision makes the engine's Configure call revise before each attempt to store its patch. It is a context
// value, so that it passes through an application's own engine.
func WithRevision(ctx context.Context, revise Revision) context.Context {
	return context.WithValue(ctx, revisionKey{}, revise)
}

// Revise calls the Revision of ctx, if it has one.
func Revise(ctx context.Context, p *queentype.OptionsPatch, current *queentype.Queue) error {
	if revise, ok := ctx.Value(revisionKey{}).(Revision); ok {
		return revise(p, current)
	}
	return nil
}
