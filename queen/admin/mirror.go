package admin

import (
	"context"
	"slices"
	"strings"
	"unicode/utf8"

	"queenmq/queen"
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

func checkMirrorSource(s queen.MirrorSource) error {
	return checkMirrorText("source", s.ClusterID, s.TopicID)
}

// Import is [Engine.Import].
func (c Caller) Import(ctx context.Context, items []queen.ImportItem) ([]queen.Imported, error) {
	err := c.Require(Mirror, "", "")
	for i := 0; i < len(items) && err == nil; i++ {
		err = checkMirrorSource(items[i].Source)
	}
	if err != nil {
		return nil, err
	}
	return c.engine.Import(ctx, items)
}

// CopyMirrorGroup is [Engine.CopyMirrorGroup].
func (c Caller) CopyMirrorGroup(ctx context.Context, p queen.MirrorPosition) (queen.MirrorGroupCopy, error) {
	if err := c.Require(Mirror, "", ""); err != nil {
		return queen.MirrorGroupCopy{}, err
	}
	return c.engine.CopyMirrorGroup(ctx, p)
}

// MirrorBatches is [Engine.MirrorBatches].
func (c Caller) MirrorBatches(ctx context.Context, at queen.PartitionRef, offset int64) (queen.MirrorBatches, error) {
	if err := c.Require(Mirror, "", ""); err != nil {
		return queen.MirrorBatches{}, err
	}
	return c.engine.MirrorBatches(ctx, at, offset)
}

// MirrorTransactions is [Engine.MirrorTransactions].
func (c Caller) MirrorTransactions(ctx context.Context, list []queen.MirrorTransaction) error {
	if err := c.Require(Mirror, "", ""); err != nil {
		return err
	}
	return c.engine.MirrorTransactions(ctx, list)
}

// ReportMirrors is [Engine.ReportMirrors]. It shortens long errors.
func (c Caller) ReportMirrors(ctx context.Context, reports []queen.MirrorReport) error {
	err := c.Require(Mirror, "", "")
	for i := 0; i < len(reports) && err == nil; i++ {
		r := &reports[i]
		r.Error, r.Stalled = storableText(r.Error), storableText(r.Stalled)
		err = queen.ValidateName("queue", r.Topic)
	}
	if err != nil {
		return err
	}
	return c.engine.ReportMirrors(ctx, reports)
}

// PromoteMirror is [Engine.PromoteMirror]. It returns the promoted topic.
func (c Caller) PromoteMirror(ctx context.Context, topic string, p queen.Promotion) (queen.MirrorState, error) {
	err := c.Require(Mirror, "", "")
	if err == nil {
		err = c.engine.PromoteMirror(ctx, topic, p)
	}
	if err != nil {
		return queen.MirrorState{}, err
	}
	return c.engine.Mirror(ctx, topic)
}

// Mirror is [Engine.Mirror].
func (c Caller) Mirror(ctx context.Context, topic string) (queen.MirrorState, error) {
	action := DescribeQueue
	if c.Can(Mirror, "", "") {
		action = Mirror
	}
	if err := c.Require(action, topic, ""); err != nil {
		return queen.MirrorState{}, err
	}
	return c.engine.Mirror(ctx, topic)
}

// Mirrors is [Engine.Mirrors]. A caller that may not mirror gets the topics and groups that it
// may describe.
func (c Caller) Mirrors(ctx context.Context) ([]queen.Mirror, []queen.MirrorGroup, error) {
	topics, groups, err := c.engine.Mirrors(ctx)
	if !c.Can(Mirror, "", "") {
		topics = slices.DeleteFunc(topics, func(m queen.Mirror) bool { return !c.Can(DescribeQueue, m.Topic, "") })
		for i := range topics {
			topics[i].Groups = slices.DeleteFunc(topics[i].Groups, func(group string) bool { return !c.Can(DescribeGroup, "", group) })
		}
		groups = slices.DeleteFunc(groups, func(g queen.MirrorGroup) bool { return !c.Can(DescribeGroup, "", g.Group) })
	}
	return topics, groups, err
}
