package kafkawire

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestGroupWithOnlyPendingOffsetsCanBeDeleted(t *testing.T) {
	t.Parallel()
	b := startStoringBroker(t, storetest.Isolated(t))
	b.createTopic("t", 1)
	refs := []queentype.PartitionRef{{Queue: queentype.QueueRef{Name: "t"}}}
	deleteOffset := func(group string) int16 {
		return ask[*kmsg.OffsetDeleteResponse](b.client, &kmsg.OffsetDeleteRequest{
			Group: group, Topics: []kmsg.OffsetDeleteRequestTopic{{Topic: "t", Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{}}}},
		}).ErrorCode
	}
	for name, remove := range map[string]func(string) int16{"DeleteGroups": b.deleteGroup, "OffsetDelete": deleteOffset} {
		p := queentype.TxnProducer{TransactionalID: name, Producer: queentype.ProducerID{ID: -1, Epoch: -1}}
		var err error
		p.Producer, err = b.engine.InitTxnProducer(t.Context(), p, 10*time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		cursors := []queentype.Cursor{{Partition: refs[0], Offset: 7, Epoch: -1}}
		if _, err := b.engine.CommitTxnOffsets(t.Context(), p, name, b.engine.Coordinator(name).Fence, cursors, true); err != nil {
			t.Fatal(err)
		}
		b.want(name, remove(name), errcode.None)
		if _, err := b.engine.EndTxn(t.Context(), queentype.TxnEnd{TxnProducer: p, Commit: true, V2: true}); err != nil {
			t.Fatal(err)
		}
		if got, err := b.engine.FetchOffsets(t.Context(), name, refs); err != nil || got[0].Offset != -1 {
			t.Errorf("after %s: %+v, %v; want offset -1", name, got, err)
		}
		b.want(name+" again", remove(name), errcode.GroupIDNotFound)
	}
}
