package kafkawire

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

// deleteRecords handles DeleteRecords (21) v0–2. Offset -1 means the high watermark. As
// in Kafka, an offset below the log start changes nothing.
func (c *conn) deleteRecords(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.DeleteRecordsRequest)
	resp := req.ResponseKind().(*kmsg.DeleteRecordsResponse)
	ctx, cancel := withRequestTimeout(ctx, req.TimeoutMillis)
	defer cancel()
	caller := c.caller(ctx, r)
	var truncations []queentype.Truncation
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			if validTopicName(t.Topic) {
				truncations = append(truncations, queentype.Truncation{Partition: partitionRef(t.Topic, [16]byte{}, p.Partition), Before: p.Offset})
			}
		}
	}
	results := caller.Truncate(ctx, truncations)
	for _, t := range req.Topics {
		rt := kmsg.NewDeleteRecordsResponseTopic()
		rt.Topic = t.Topic
		result, valid := queentype.Truncated{LogStart: -1}, validTopicName(t.Topic)
		if !valid {
			result.Err = unknownTopic(caller, admin.DeleteQueue, t.Topic)
		}
		for _, p := range t.Partitions {
			if valid {
				result, results = results[0], results[1:]
			}
			rp := kmsg.NewDeleteRecordsResponseTopicPartition()
			rp.Partition, rp.LowWatermark = p.Partition, result.LogStart
			rp.ErrorCode, _ = c.topicError(ctx, r, result.Err)
			rt.Partitions = append(rt.Partitions, rp)
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return resp, nil
}
