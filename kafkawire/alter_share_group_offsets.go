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

// alterShareGroupOffsets handles AlterShareGroupOffsets (91) v0. It creates the group if
// necessary. The group must have no members and, unlike in Kafka, no locked records.
func (c *conn) alterShareGroupOffsets(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.AlterShareGroupOffsetsRequest)
	resp := req.ResponseKind().(*kmsg.AlterShareGroupOffsetsResponse)
	var fence store.Fence
	fence, resp.ErrorCode = c.checkCoordinator(r, access.Read, req.GroupID)
	if resp.ErrorCode != errcode.None {
		return resp, nil
	}
	ctx, cancel := withRequestTimeout(ctx, 0)
	defer cancel()
	topics, err := c.readableTopics(ctx, r, len(req.Topics), func(i int) string { return req.Topics[i].Topic })
	var offsets []queentype.ShareOffset
	for i, t := range topics {
		for _, p := range req.Topics[i].Partitions {
			if t.Err == nil {
				offsets = append(offsets, queentype.ShareOffset{Partition: partitionRef(t.Queue.Name, [16]byte{}, p.Partition), Start: p.StartOffset})
			}
		}
	}
	var errs []error
	err = cmp.Or(err, c.srv.checkShareGroupEmpty(req.GroupID, fence))
	if err == nil && len(offsets) > 0 {
		errs, err = c.srv.engine.AlterShareOffsets(ctx, req.GroupID, fence, offsets)
	}
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = coordinatorCode(c.logUnexpected(r, err)), message(err)
		return resp, nil
	}
	for i, t := range req.Topics {
		rt := kmsg.AlterShareGroupOffsetsResponseTopic{Topic: t.Topic, TopicID: topics[i].Queue.TopicID}
		for _, p := range t.Partitions {
			err := topics[i].Err
			if err == nil {
				err, errs = errs[0], errs[1:]
			}
			rt.Partitions = append(rt.Partitions, kmsg.AlterShareGroupOffsetsResponseTopicPartition{
				Partition: p.Partition, ErrorCode: coordinatorCode(c.logUnexpected(r, err)), ErrorMessage: r.partitionMessage(err),
			})
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return resp, nil
}

// readableTopics looks up n topics by name. A topic that the client may not read has only an error.
func (c *conn) readableTopics(ctx context.Context, r *request, n int, name func(i int) string) ([]queentype.QueueAnswer, error) {
	topics := make([]queentype.QueueAnswer, n)
	var refs []queentype.QueueRef
	for i := range topics {
		topics[i].Err = r.requireTopic(access.Read, name(i))
		if topics[i].Err == nil {
			refs = append(refs, queentype.QueueRef{Name: name(i)})
		}
	}
	found, err := c.srv.engine.Queues(ctx, refs)
	if err != nil {
		return nil, err
	}
	for i := range topics {
		if topics[i].Err == nil {
			topics[i], found = found[0], found[1:]
		}
	}
	return topics, nil
}
