package kafkawire

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// offsetForLeaderEpoch handles OffsetForLeaderEpoch (23) v2–4. It returns the end offset
// of the requested epoch, or -1 if the epoch is unknown.
func (c *conn) offsetForLeaderEpoch(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.OffsetForLeaderEpochRequest)
	resp := req.ResponseKind().(*kmsg.OffsetForLeaderEpochResponse)
	var queries []queentype.EpochQuery
	var targets [][2]int
	for i, t := range req.Topics {
		rt := kmsg.NewOffsetForLeaderEpochResponseTopic()
		rt.Topic = t.Topic
		denied := r.require(access.Describe, access.Topic(t.Topic))
		for j, p := range t.Partitions {
			rp := kmsg.NewOffsetForLeaderEpochResponseTopicPartition()
			rp.Partition, rp.LeaderEpoch, rp.EndOffset = p.Partition, -1, -1
			switch {
			case denied != nil:
				rp.ErrorCode = codeOf(denied)
			case validTopicName(t.Topic):
				queries = append(queries, queentype.EpochQuery{
					Partition:    partitionRef(t.Topic, [16]byte{}, p.Partition),
					CurrentEpoch: p.CurrentLeaderEpoch, Epoch: p.LeaderEpoch,
				})
				targets = append(targets, [2]int{i, j})
			default:
				rp.ErrorCode = errcode.UnknownTopicOrPartition
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		resp.Topics = append(resp.Topics, rt)
	}
	if len(queries) == 0 {
		return resp, nil
	}
	ctx, cancel := withRequestTimeout(ctx, 0)
	defer cancel()
	results, err := c.srv.engine.EpochEnds(ctx, queries)
	for k, target := range targets {
		rp := &resp.Topics[target[0]].Partitions[target[1]]
		var a queentype.EpochAnswer
		a.Err = err
		if err == nil {
			a = results[k]
		}
		if a.Err != nil {
			rp.ErrorCode = codeOf(c.logUnexpected(r, a.Err))
			continue
		}
		rp.LeaderEpoch, rp.EndOffset = a.End.Epoch, a.End.EndOffset
	}
	return resp, nil
}
