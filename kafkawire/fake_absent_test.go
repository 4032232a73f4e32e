package kafkawire

import (
	"context"
	"time"

	"queenmq/queen"
)

// The fake is always healthy. It has no standby, no configs, no share groups and no open transactions, and it keeps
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

func (*fake) GroupSettings(context.Context, string) (queen.GroupSettings, error) {
	return queen.DefaultGroupSettings(), nil
}

func (*fake) ClassicSessionBounds(context.Context) (low, high time.Duration, err error) {
	return 0, 0, nil
}

func (*fake) IsShareGroup(context.Context, string) (bool, error) { return false, nil }
func (*fake) ShareGroups(context.Context) ([]string, error)      { return nil, nil }

func (*fake) ShareOffsets(context.Context, string, []queen.PartitionRef) ([]queen.ShareOffset, error) {
	return nil, queen.ErrUnknownGroup
}

// It refuses to store them too.

func (*fake) SetTopicDefaults(context.Context, map[string]*queen.TopicDefault) error {
	return queen.ErrPolicy
}
func (*fake) AlterGroupConfigs(context.Context, string, queen.GroupConfigChange) error {
	return queen.ErrPolicy
}
func (*fake) InitShareGroup(context.Context, string, []queen.QueueRef) error { return queen.ErrPolicy }
func (*fake) CloseShareSession(context.Context, queen.ShareConsumer, []queen.PartitionRef) error {
	return nil
}

func (*fake) AlterGroupConfigBounds(_ context.Context, c queen.GroupConfigChange) error {
	if len(c.Set) > 0 {
		return queen.ErrPolicy
	}
	return nil
}

func (*fake) ShareFetch(context.Context, queen.ShareFetchRequest) (queen.ShareFetchResult, error) {
	return queen.ShareFetchResult{}, queen.ErrPolicy
}

func (*fake) AlterShareOffsets(context.Context, string, queen.Fence, []queen.ShareOffset) ([]error, error) {
	return nil, queen.ErrPolicy
}

func (*fake) DeleteShareOffsets(context.Context, string, queen.Fence, []queen.QueueRef) ([]error, error) {
	return nil, queen.ErrPolicy
}

func (*fake) SubscribeKafkaGroup(context.Context, string, []queen.QueueRef) error     { return nil }
func (*fake) FillOffsetsTopic(func(*queen.Queue) bool, func(map[int64][]byte) []byte) {}

func (f *fake) FetchStableOffsets(ctx context.Context, group string, refs []queen.PartitionRef) ([]queen.Cursor, error) {
	return f.FetchOffsets(ctx, group, refs)
}

func (f *fake) OwnedSlots() []queen.Fence {
	if c := f.Coordinator(""); c.Mine {
		return []queen.Fence{c.Fence}
	}
	return nil
}

func (*fake) ReadGroupRecords(_ context.Context, fences []queen.Fence) ([]queen.SlotRecords, error) {
	return []queen.SlotRecords{{Fence: fences[0]}}, nil
}

func (*fake) WriteGroupRecords(context.Context, queen.SlotRecords) (int64, error) { return 1, nil }
