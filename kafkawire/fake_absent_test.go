package kafkawire

import (
	"context"
	"time"

	"queenmq/queen/queentype"
	"queenmq/store"
)

// The fake is always healthy. It has no standby, no configs and no open transactions, and it keeps
// no group records.

func (*fake) Term() context.Context              { return context.Background() }
func (*fake) Ready(context.Context) error        { return nil }
func (*fake) AwaitStandby(context.Context) error { return nil }
func (*fake) TrustsPeerKey(string) bool          { return false }
func (*fake) FeatureLevel() int32                { return 1 }

func (*fake) TopicDefaults(context.Context) (map[string]string, error) {
	return map[string]string{}, nil
}
func (*fake) GroupConfigs(context.Context, string) (map[string]string, error) { return nil, nil }
func (*fake) GroupConfigBounds(context.Context) (map[string]string, error)    { return nil, nil }
func (*fake) ConfiguredGroups(context.Context) ([]string, error)              { return nil, nil }

func (*fake) GroupSettings(context.Context, string) (queentype.GroupSettings, error) {
	return queentype.GroupSettings{}, nil
}

func (*fake) ClassicSessionBounds(context.Context) (low, high time.Duration, err error) {
	return 0, 0, nil
}

// It refuses to store them too.

func (*fake) SetTopicDefaults(context.Context, map[string]*queentype.TopicDefault) error {
	return queentype.ErrPolicy
}

func (*fake) AlterGroupConfigs(context.Context, string, queentype.GroupConfigChange) error {
	return queentype.ErrPolicy
}

func (*fake) AlterGroupConfigBounds(_ context.Context, c queentype.GroupConfigChange) error {
	if len(c.Set) > 0 {
		return queentype.ErrPolicy
	}
	return nil
}

func (*fake) SubscribeKafkaGroup(context.Context, string, []queentype.QueueRef) error     { return nil }
func (*fake) FillOffsetsTopic(func(*queentype.Queue) bool, func(map[int64][]byte) []byte) {}

func (f *fake) FetchStableOffsets(ctx context.Context, group string, refs []queentype.PartitionRef) ([]queentype.Cursor, error) {
	return f.FetchOffsets(ctx, group, refs)
}

func (f *fake) OwnedSlots() []store.Fence {
	if c := f.Coordinator(""); c.Mine {
		return []store.Fence{c.Fence}
	}
	return nil
}

func (*fake) ReadGroupRecords(_ context.Context, fences []store.Fence) ([]store.SlotRecords, error) {
	return []store.SlotRecords{{Fence: fences[0]}}, nil
}

func (*fake) WriteGroupRecords(context.Context, store.SlotRecords) (int64, error) { return 1, nil }
