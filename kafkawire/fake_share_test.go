package kafkawire

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/queentype"
	"queenmq/store"
)

// These methods give the fake share groups that store nothing, for the tests that cover every
// request and those that need a fake clock. share_fetch_test.go uses the real engine.

func (*fake) InitShareGroup(context.Context, string, []queentype.QueueRef) error { return nil }

func (*fake) IsShareGroup(context.Context, string) (bool, error) { return false, nil }

func (*fake) ShareGroups(context.Context) ([]string, error) { return nil, nil }

func (f *fake) ShareFetch(ctx context.Context, r queentype.ShareFetchRequest) (queentype.ShareFetchResult, error) {
	_, err := f.AllQueues(ctx) // follows setFail
	return queentype.ShareFetchResult{AckErrs: make([]error, len(r.Acks)), Partitions: make([]queentype.ShareFetched, len(r.Partitions))}, err
}

func (*fake) CloseShareSession(context.Context, queentype.ShareConsumer, []queentype.PartitionRef) error {
	return nil
}

func (*fake) ShareOffsets(_ context.Context, _ string, refs []queentype.PartitionRef) ([]queentype.ShareOffset, error) {
	return make([]queentype.ShareOffset, len(refs)), nil
}

func (*fake) AlterShareOffsets(_ context.Context, _ string, _ store.Fence, offsets []queentype.ShareOffset) ([]error, error) {
	return make([]error, len(offsets)), nil
}

func (*fake) DeleteShareOffsets(_ context.Context, _ string, _ store.Fence, topics []queentype.QueueRef) ([]error, error) {
	return make([]error, len(topics)), nil
}

func shareJoin(group, member string, topics ...string) *kmsg.ShareGroupHeartbeatRequest {
	return &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: group, MemberID: member, SubscribedTopicNames: topics}
}

// shareFetchRequest asks for one record of partition 0 as member "m", and accepts offsets.
func shareFetchRequest(group string, topic [16]byte, epoch int32, accept ...int64) *kmsg.ShareFetchRequest {
	var p kmsg.ShareFetchRequestTopicPartition
	for _, offset := range accept {
		p.AcknowledgementBatches = append(p.AcknowledgementBatches,
			kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{FirstOffset: offset, LastOffset: offset, AcknowledgeTypes: []int8{1}})
	}
	return &kmsg.ShareFetchRequest{
		Version: 2, GroupID: &group, MemberID: new("m"), ShareSessionEpoch: epoch,
		MaxBytes: 1 << 20, MaxRecords: 1, ShareAcquireMode: acquireRecordLimit,
		Topics: []kmsg.ShareFetchRequestTopic{{TopicID: topic, Partitions: []kmsg.ShareFetchRequestTopicPartition{p}}},
	}
}

// askInSession is ask, but first opens the share session that a ShareAcknowledge needs.
func askInSession(c *client, req kmsg.Request) kmsg.Response {
	c.t.Helper()
	if ack, ok := req.(*kmsg.ShareAcknowledgeRequest); ok {
		ask[kmsg.Response](c, &kmsg.ShareFetchRequest{Version: 1, GroupID: ack.GroupID, MemberID: ack.MemberID})
	}
	return ask[kmsg.Response](c, req)
}
