package kafkawire

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// deleteShareGroupOffsets handles DeleteShareGroupOffsets (92) v0. The group must have no members
// and, unlike in Kafka, no locked records.
func (c *conn) deleteShareGroupOffsets(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.DeleteShareGroupOffsetsRequest)
	resp := req.ResponseKind().(*kmsg.DeleteShareGroupOffsetsResponse)
	var fence store.Fence
	fence, resp.ErrorCode = c.checkCoordinator(r, access.Delete, req.GroupID)
	if resp.ErrorCode != errcode.None {
		return resp, nil
	}
	ctx, cancel := withRequestTimeout(ctx, 0)
	defer cancel()
	topics, err := c.readableTopics(ctx, r, len(req.Topics), func(i int) string { return req.Topics[i].Topic })
	var refs []queentype.QueueRef
	for _, t := range topics {
		if t.Err == nil {
			refs = append(refs, queentype.QueueRef{Name: t.Queue.Name})
		}
	}
	var errs []error
	err = cmp.Or(err, c.srv.checkShareGroupEmpty(req.GroupID, fence))
	if err == nil && len(refs) > 0 {
		errs, err = c.srv.engine.DeleteShareOffsets(ctx, req.GroupID, fence, refs)
	}
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = coordinatorCode(c.logUnexpected(r, err)), message(err)
		return resp, nil
	}
	for i, t := range topics {
		if t.Err == nil {
			t.Err, errs = errs[0], errs[1:]
		}
		rt := kmsg.DeleteShareGroupOffsetsResponseTopic{
			Topic: req.Topics[i].Topic, ErrorCode: coordinatorCode(c.logUnexpected(r, t.Err)), ErrorMessage: message(t.Err),
		}
		if t.Err == nil {
			rt.TopicID = t.Queue.TopicID
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return resp, nil
}
