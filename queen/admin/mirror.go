package admin

import (
	"context"
	"slices"
	"strings"
	"unicode/utf8"

	"queenmq/queen/queentype"
	"queenmq/store"
)

// mirrorTextMax limits the texts that a mirror stores: an id or an error.
const mirrorTextMax = 4096

// checkMirrorText refuses a text that PostgreSQL cannot store.
func checkMirrorText(field string, texts ...string) error {
	for _, text := range texts {
		if len(text) > mirrorTextMax || !utf8.ValidString(text) || strings.ContainsRune(text, 0) {
			return invalid("%s: must be UTF-8 of at most %d bytes, without NUL", field, mirrorTextMax)
		}
	}
	return nil
}

// storableText shortens a message, and removes what PostgreSQL cannot store.
func storableText(text string) string {
	return strings.ToValidUTF8(strings.ReplaceAll(text[:min(len(text), mirrorTextMax)], "\x00", ""), "")
}

func checkMirrorSource(s store.MirrorSource) error {
	return checkMirrorText("source", s.ClusterID, s.TopicID)
}

// Import is writer.Writer.Import.
func (c Caller) Import(ctx context.Context, items []queentype.ImportItem) ([]queentype.Imported, error) {
	err := c.Require(Mirror, "", "")
	for i := 0; i < len(items) && err == nil; i++ {
		err = checkMirrorSource(items[i].Source)
	}
	if err != nil {
		return nil, err
	}
	return c.engine.Import(ctx, items)
}

// CopyMirrorGroup is mirror.Target.CopyMirrorGroup.
func (c Caller) CopyMirrorGroup(ctx context.Context, p queentype.MirrorPosition) (store.MirrorGroupCopy, error) {
	if err := c.Require(Mirror, "", ""); err != nil {
		return store.MirrorGroupCopy{}, err
	}
	return c.engine.CopyMirrorGroup(ctx, p)
}

// MirrorBatches is mirror.Target.MirrorBatches.
func (c Caller) MirrorBatches(ctx context.Context, at queentype.PartitionRef, offset int64) (queentype.MirrorBatches, error) {
	if err := c.Require(Mirror, "", ""); err != nil {
		return queentype.MirrorBatches{}, err
	}
	return c.engine.MirrorBatches(ctx, at, offset)
}

// MirrorTransactions is mirror.Target.MirrorTransactions.
func (c Caller) MirrorTransactions(ctx context.Context, list []store.MirrorTransaction) error {
	if err := c.Require(Mirror, "", ""); err != nil {
		return err
	}
	return c.engine.MirrorTransactions(ctx, list)
}

// ReportMirrors is mirror.Target.ReportMirrors. It shortens long errors.
func (c Caller) ReportMirrors(ctx context.Context, reports []store.MirrorReport) error {
	err := c.Require(Mirror, "", "")
	for i := 0; i < len(reports) && err == nil; i++ {
		r := &reports[i]
		r.Error, r.Stalled = storableText(r.Error), storableText(r.Stalled)
		err = queentype.ValidateName("queue", r.Topic)
	}
	if err != nil {
		return err
	}
	return c.engine.ReportMirrors(ctx, reports)
}

// PromoteMirror is mirror.Target.PromoteMirror. It returns the promoted topic.
func (c Caller) PromoteMirror(ctx context.Context, topic string, p store.Promotion) (queentype.MirrorState, error) {
	err := c.Require(Mirror, "", "")
	if err == nil {
		err = c.engine.PromoteMirror(ctx, topic, p)
	}
	if err != nil {
		return queentype.MirrorState{}, err
	}
	return c.engine.Mirror(ctx, topic)
}

// Mirror is mirror.Target.Mirror.
func (c Caller) Mirror(ctx context.Context, topic string) (queentype.MirrorState, error) {
	action := DescribeQueue
	if c.Can(Mirror, "", "") {
		action = Mirror
	}
	if err := c.Require(action, topic, ""); err != nil {
		return queentype.MirrorState{}, err
	}
	return c.engine.Mirror(ctx, topic)
}

// Mirrors is mirror.Target.Mirrors. A caller that may not mirror gets the topics and groups that it
// may describe.
func (c Caller) Mirrors(ctx context.Context) ([]store.Mirror, []store.MirrorGroup, error) {
	topics, groups, err := c.engine.Mirrors(ctx)
	if !c.Can(Mirror, "", "") {
		topics = slices.DeleteFunc(topics, func(m store.Mirror) bool { return !c.Can(DescribeQueue, m.Topic, "") })
		for i := range topics {
			topics[i].Groups = slices.DeleteFunc(topics[i].Groups, func(group string) bool { return !c.Can(DescribeGroup, "", group) })
		}
		groups = slices.DeleteFunc(groups, func(g store.MirrorGroup) bool { return !c.Can(DescribeGroup, "", g.Group) })
	}
	return topics, groups, err
}
