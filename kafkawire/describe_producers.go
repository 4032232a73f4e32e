package kafkawire

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/access"
)

// describeProducers handles DescribeProducers (61) v0. A partition remembers an
// idempotent producer for a day after its last batch. A repeated partition gets
// INVALID_REQUEST, because four bytes of request could otherwise add 10,000 producers to
// the response.
func (c *conn) describeProducers(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.DescribeProducersRequest)
	resp := req.ResponseKind().(*kmsg.DescribeProducersResponse)
	ctx, cancel := withRequestTimeout(ctx, 0)
	defer cancel()
	type partitionKey struct {
		topic  string
		number int32
	}
	seen := make(map[partitionKey]bool)
	for _, t := range req.Topics {
		rt := kmsg.NewDescribeProducersResponseTopic()
		rt.Topic = t.Topic
		denied := r.require(access.Read, access.Topic(t.Topic))
		for _, number := range t.Partitions {
			rp := kmsg.NewDescribeProducersResponseTopicPartition()
			rp.Partition = number
			switch key := (partitionKey{t.Topic, number}); {
			case !validTopicName(t.Topic):
				rp.ErrorCode = errcode.InvalidTopic
			case denied != nil:
				rp.ErrorCode = codeOf(denied)
			case seen[key]:
				rp.ErrorCode = errcode.InvalidRequest
			default:
				seen[key] = true
			}
			if rp.ErrorCode != errcode.None {
				rt.Partitions = append(rt.Partitions, rp)
				continue
			}
			producers, err := c.srv.engine.Producers(ctx, partitionRef(t.Topic, [16]byte{}, number))
			if err != nil {
				rp.ErrorCode, rp.ErrorMessage = codeOf(c.logUnexpected(r, err)), r.partitionMessage(err)
			}
			for _, p := range producers {
				ap := kmsg.NewDescribeProducersResponseTopicPartitionActiveProducer()
				ap.ProducerID, ap.ProducerEpoch, ap.LastSequence = p.ID, int32(p.Epoch), p.LastSequence
				ap.LastTimestamp, ap.CoordinatorEpoch, ap.CurrentTxnStartOffset = p.LastWrite.UnixMilli(), -1, -1
				if p.TxnOpen {
					ap.CurrentTxnStartOffset = p.TxnStartOffset
				}
				rp.ActiveProducers = append(rp.ActiveProducers, ap)
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return resp, nil
}
