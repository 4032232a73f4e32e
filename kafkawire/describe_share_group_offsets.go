package kafkawire

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// describeShareGroupOffsets handles DescribeShareGroupOffsets (90) v0–1. v1 adds the lag. A
// partition without a position has offset -1 and no error, even if the group or topic is
// unknown. The leader epoch is always 0. A repeated group gets INVALID_REQUEST and a repeated
// partition is listed once, which limits the work and the response size.
func (c *conn) describeShareGroupOffsets(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.DescribeShareGroupOffsetsRequest)
	resp := req.ResponseKind().(*kmsg.DescribeShareGroupOffsetsResponse)
	ctx, cancel := withRequestTimeout(ctx, 0)
	defer cancel()
	seen := make(map[string]bool, len(req.Groups))
	for _, g := range req.Groups {
		rg := kmsg.DescribeShareGroupOffsetsResponseGroup{GroupID: g.GroupID, ErrorCode: errcode.InvalidRequest}
		if !seen[g.GroupID] {
			_, rg.ErrorCode = c.checkCoordinator(r, access.Describe, g.GroupID)
		}
		seen[g.GroupID] = true
		if rg.ErrorCode == errcode.None {
			offsets, err := c.shareOffsets(ctx, r, g)
			rg.Topics, rg.ErrorCode, rg.ErrorMessage = shareOffsetTopics(offsets), coordinatorCode(c.logUnexpected(r, err)), message(err)
		}
		resp.Groups = append(resp.Groups, rg)
	}
	return resp, nil
}

// shareOffsets returns the requested positions of a group, or all that the client may see.
func (c *conn) shareOffsets(ctx context.Context, r *request, g kmsg.DescribeShareGroupOffsetsRequestGroup) (offsets []queentype.ShareOffset, _ error) {
	var refs []queentype.PartitionRef
	seen := map[queentype.PartitionRef]bool{}
	for _, t := range g.Topics {
		err := r.requireTopic(access.Describe, t.Topic)
		for _, number := range t.Partitions {
			ref := partitionRef(t.Topic, [16]byte{}, number)
			if seen[ref] {
				continue
			}
			seen[ref] = true
			if err == nil {
				refs = append(refs, ref)
			} else {
				offsets = append(offsets, queentype.ShareOffset{Partition: ref, Err: err})
			}
		}
	}
	if g.Topics != nil && refs == nil {
		return offsets, nil
	}
	stored, err := c.srv.engine.ShareOffsets(ctx, g.GroupID, refs)
	if err == nil && g.Topics == nil {
		stored, err = withoutUnlisted(ctx, c.srv, stored, func(o *queentype.ShareOffset) string { return o.Partition.Queue.Name })
	}
	if err != nil {
		return nil, err
	}
	for _, o := range stored {
		if name := o.Partition.Queue.Name; validTopicName(name) && !r.hides(name) {
			offsets = append(offsets, o)
		}
	}
	return offsets, nil
}

func shareOffsetTopics(offsets []queentype.ShareOffset) (topics []kmsg.DescribeShareGroupOffsetsResponseGroupTopic) {
	index := map[string]int{}
	for _, o := range offsets {
		q := o.Partition.Queue
		if _, ok := index[q.Name]; !ok {
			index[q.Name] = len(topics)
			topics = append(topics, kmsg.DescribeShareGroupOffsetsResponseGroupTopic{Topic: q.Name})
		}
		rp := kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition{Partition: o.Partition.Number, StartOffset: -1, Lag: -1}
		if code := coordinatorCode(o.Err); code == errcode.None {
			rp.StartOffset, rp.Lag = o.Start, o.Lag
		} else if code != errcode.UnknownTopicOrPartition {
			rp.ErrorCode = code
		}
		rt := &topics[index[q.Name]]
		rt.TopicID, rt.Partitions = cmp.Or(rt.TopicID, [16]byte(q.TopicID)), append(rt.Partitions, rp)
	}
	return topics
}
