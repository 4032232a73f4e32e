package kafkawire

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

// writeTxnMarkers handles WriteTxnMarkers (27) v1–2 for `kafka-transactions.sh abort`.
// Kafka writes a marker to each named partition, which can tear a transaction. Here the first
// partition that matches aborts the whole transaction, and a commit is rejected.
func (c *conn) writeTxnMarkers(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.WriteTxnMarkersRequest)
	resp := req.ResponseKind().(*kmsg.WriteTxnMarkersResponse)
	ctx, cancel := withRequestTimeout(ctx, 0)
	defer cancel()
	denied := c.requireOnCluster(ctx, r, admin.AbortTransaction)
	for _, m := range req.Markers {
		rm := kmsg.WriteTxnMarkersResponseMarker{ProducerID: m.ProducerID}
		aborted := false
		for _, t := range m.Topics {
			rt := kmsg.WriteTxnMarkersResponseMarkerTopic{Topic: t.Topic}
			for _, number := range t.Partitions {
				err := denied
				switch {
				case err != nil:
				case m.Committed:
					err = queentype.ErrInvalidRequest
				case !validTopicName(t.Topic):
					err = queentype.ErrUnknownQueue
				case !aborted:
					err = c.srv.engine.AbortTxn(ctx, queentype.ProducerID{ID: m.ProducerID, Epoch: m.ProducerEpoch}, partitionRef(t.Topic, [16]byte{}, number))
					aborted = err == nil
				}
				rt.Partitions = append(rt.Partitions, kmsg.WriteTxnMarkersResponseMarkerTopicPartition{Partition: number, ErrorCode: codeOf(c.logUnexpected(r, err))})
			}
			rm.Topics = append(rm.Topics, rt)
		}
		resp.Markers = append(resp.Markers, rm)
	}
	return resp, nil
}
