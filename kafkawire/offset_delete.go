package kafkawire

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// offsetDelete handles OffsetDelete (47) v0. A group of consumers must not be subscribed to
// the topic. Any other kind of group must be empty.
func (c *conn) offsetDelete(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.OffsetDeleteRequest)
	resp := req.ResponseKind().(*kmsg.OffsetDeleteResponse)
	var fence store.Fence
	fence, resp.ErrorCode = c.checkCoordinator(r, access.Delete, req.Group)
	if resp.ErrorCode != errcode.None {
		return resp, nil
	}
	ctx, cancel := withRequestTimeout(ctx, 0)
	defer cancel()
	subscribed, known, empty := c.srv.groups.Subscriptions(req.Group, fence)
	if !known {
		resp.ErrorCode = errcode.NonEmptyGroup
		return resp, nil
	}
	if empty && !c.srv.groups.RetainsEmpty(req.Group, fence) {
		if has, err := c.srv.hasOffsets(ctx, req.Group); err != nil || !has {
			resp.ErrorCode = errcode.GroupIDNotFound
			if err == nil {
				err = c.srv.engine.AwaitStandby(ctx) // an earlier attempt may have deleted the last offsets
			}
			if err != nil {
				resp.ErrorCode = coordinatorCode(c.logUnexpected(r, err))
			}
			return resp, nil
		}
	}
	var refs []queentype.PartitionRef
	denied := make([]error, len(req.Topics))
	for i, t := range req.Topics {
		denied[i] = r.require(access.Read, access.Topic(t.Topic))
		for _, p := range t.Partitions {
			if denied[i] == nil && validTopicName(t.Topic) && !subscribed[t.Topic] {
				refs = append(refs, partitionRef(t.Topic, [16]byte{}, p.Partition))
			}
		}
	}
	errs, err := c.srv.engine.DeleteOffsets(ctx, req.Group, fence, refs)
	if err != nil {
		resp.ErrorCode = coordinatorCode(c.logUnexpected(r, err))
		return resp, nil
	}
	for i, t := range req.Topics {
		rt := kmsg.NewOffsetDeleteResponseTopic()
		rt.Topic = t.Topic
		for _, p := range t.Partitions {
			rp := kmsg.NewOffsetDeleteResponseTopicPartition()
			rp.Partition = p.Partition
			switch {
			case denied[i] != nil:
				rp.ErrorCode = coordinatorCode(denied[i])
			case !validTopicName(t.Topic):
				rp.ErrorCode = errcode.UnknownTopicOrPartition
			case subscribed[t.Topic]:
				rp.ErrorCode = errcode.GroupSubscribedToTopic
			default:
				rp.ErrorCode = coordinatorCode(c.logUnexpected(r, errs[0]))
				errs = errs[1:]
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return resp, nil
}

// hasOffsets reports whether a group has a committed offset, or one pending in a transaction.
func (s *Server) hasOffsets(ctx context.Context, group string) (bool, error) {
	if has, err := s.engine.HasPositions(ctx, group); has || err != nil {
		return has, err
	}
	offsets, err := s.engine.FetchStableOffsets(ctx, group, nil)
	return len(offsets) > 0, err
}
