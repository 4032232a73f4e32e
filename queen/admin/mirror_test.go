package admin

import (
	"context"
	"errors"
	"testing"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/store/storetest"
)

// releasedMirrorEngine has the methods that the mirror routes needed in 0.3.0.
type releasedMirrorEngine interface {
	queueFinder
	CheckMirror(ctx context.Context, s queen.MirrorSpec) error
	BeginMirror(ctx context.Context, s queen.MirrorSpec) error
	Import(ctx context.Context, items []queen.ImportItem) ([]queen.Imported, error)
	MirrorOffsets(ctx context.Context, id string, share bool, offsets []queen.Cursor) (queen.MirrorGroup, error)
	MirrorTransactions(ctx context.Context, list []queen.MirrorTransaction) error
	ReportMirrors(ctx context.Context, reports []queen.MirrorReport) error
	PromoteMirror(ctx context.Context, topic string, p queen.Promotion) error
	Mirror(ctx context.Context, topic string) (queen.MirrorState, error)
	Mirrors(ctx context.Context) ([]queen.Mirror, []queen.MirrorGroup, error)
}

func TestAnEngineWithTheReleasedMethodsStillMirrors(t *testing.T) {
	t.Parallel()
	b, ctx := enginetest.Open(t, storetest.Isolated(t)), t.Context()
	enginetest.CreateTopic(t, b, "t", 1)
	must(t, b.BeginMirror(ctx, queen.MirrorSpec{Topic: "t", Partitions: 1}))
	c := New(Config{Engine: struct{ releasedMirrorEngine }{b.Engine}}).As(ctx, nil)

	_, err := c.MirrorOffsets(ctx, "g", false, []queen.Cursor{{Partition: enginetest.At("t", 0)}})
	must(t, err)
	if _, err := c.CopyMirrorGroup(ctx, queen.MirrorPosition{GroupID: "validated", Validate: true}); !errors.Is(err, ErrNotServed) {
		t.Errorf("a validation: got %v, want ErrNotServed", err)
	}
	if topics, groups, err := c.Mirrors(ctx); len(topics) != 1 || len(groups) != 1 {
		t.Errorf("got %v, %v and %v, want one topic and one group", topics, groups, err)
	}
	_, err = c.PromoteMirror(ctx, "t", queen.Promotion{})
	must(t, err)
}
