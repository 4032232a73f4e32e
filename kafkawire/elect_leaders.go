package kafkawire

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/placement"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// electLeaders handles ElectLeaders (43) v0–2. Every partition always has its preferred
// leader, so the result is ELECTION_NOT_NEEDED. As in Kafka, such partitions are omitted
// when the request is for all topics.
func (c *conn) electLeaders(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.ElectLeadersRequest)
	resp := req.ResponseKind().(*kmsg.ElectLeadersResponse)
	if req.ElectionType != 0 && req.ElectionType != 1 {
		resp.ErrorCode = errcode.InvalidRequest
		return resp, nil
	}
	denied := r.require(access.Alter, access.Cluster())
	resp.ErrorCode = codeOf(denied)
	for _, t := range req.Topics {
		rt := kmsg.NewElectLeadersResponseTopic()
		rt.Topic = t.Topic
		q, err := queentype.Queue{}, denied
		if err == nil {
			q, err = c.srv.lookupTopic(ctx, t.Topic)
		}
		_ = c.logUnexpected(r, err)
		for _, number := range t.Partitions {
			rp := kmsg.NewElectLeadersResponseTopicPartition()
			rp.Partition = number
			perr := err
			if perr == nil {
				perr = placement.CheckPartition(q, number)
				if perr == nil {
					perr = errNoElection
				}
			}
			rp.ErrorCode, rp.ErrorMessage = codeOf(perr), r.partitionMessage(perr)
			rt.Partitions = append(rt.Partitions, rp)
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return resp, nil
}
