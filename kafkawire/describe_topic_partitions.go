package kafkawire

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/placement"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// describedPartitionsMax limits the partitions in one response, like Kafka's
// max.request.partition.size.limit.
const describedPartitionsMax = 2000

// describeTopicPartitions handles DescribeTopicPartitions (75) v0. It returns one page
// of partitions in topic name order, and a cursor if there are more. An empty topic list
// means all topics. The lists of eligible leaders are empty, not null, because null
// crashes Java's admin client.
func (c *conn) describeTopicPartitions(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.DescribeTopicPartitionsRequest)
	resp := req.ResponseKind().(*kmsg.DescribeTopicPartitionsResponse)
	from, first := "", int32(0)
	if req.Cursor != nil {
		from, first = req.Cursor.Topic, req.Cursor.Partition
		if first < 0 { // as in Kafka, only the listed topics get the error
			for _, requested := range req.Topics {
				t := kmsg.NewDescribeTopicPartitionsResponseTopic()
				t.Topic, t.ErrorCode = &requested.Topic, errcode.InvalidRequest
				resp.Topics = append(resp.Topics, t)
			}
			return resp, nil
		}
	}
	found, err := c.topicsFrom(ctx, r, req.Topics, from)
	if err != nil {
		return nil, fmt.Errorf("list topics: %w", err)
	}
	remaining := int(min(max(req.ResponsePartitionLimit, 1), describedPartitionsMax))
	cl := c.cluster()
	for _, f := range found {
		name := f.Queue.Name
		if remaining == 0 {
			resp.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: name}
			break
		}
		t := kmsg.NewDescribeTopicPartitionsResponseTopic()
		t.Topic, t.TopicID, t.IsInternal = &name, f.Queue.TopicID, queentype.IsInternalTopic(name)
		t.AuthorizedOperations = r.operations(true, topicOperations, access.Topic(name))
		switch {
		case f.Err != nil:
			t.ErrorCode = metadataCode(f.Err)
		case c.srv.cfg.unusable(&f.Queue) != "":
			t.ErrorCode = errcode.InvalidTopic
			c.srv.logUnusable(&f.Queue)
		default:
			begin := int32(0)
			if name == from {
				begin = min(first, int32(placement.VisiblePartitions(f.Queue)))
			}
			ps := partitionMetadata(f.Queue, cl, placement.Brokers(cl))[begin:]
			if len(ps) > remaining {
				ps = ps[:remaining]
				resp.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: name, Partition: begin + int32(remaining)}
			}
			remaining -= len(ps)
			for _, p := range ps {
				rp := kmsg.NewDescribeTopicPartitionsResponseTopicPartition()
				rp.Partition, rp.LeaderID, rp.LeaderEpoch = p.Partition, p.Leader, p.LeaderEpoch
				rp.Replicas, rp.ISR, rp.OfflineReplicas = p.Replicas, p.ISR, p.OfflineReplicas
				rp.EligibleLeaderReplicas, rp.LastKnownELR = []int32{}, []int32{}
				t.Partitions = append(t.Partitions, rp)
			}
		}
		resp.Topics = append(resp.Topics, t)
		if resp.NextCursor != nil {
			break
		}
	}
	return resp, nil
}

// topicsFrom returns the requested topics, or all topics, in name order starting at
// from. A missing topic is returned with its error.
func (c *conn) topicsFrom(ctx context.Context, r *request, requested []kmsg.DescribeTopicPartitionsRequestTopic, from string) ([]queentype.QueueAnswer, error) {
	if len(requested) == 0 {
		all, err := c.visibleTopics(ctx, r)
		return slices.DeleteFunc(all, func(a queentype.QueueAnswer) bool { return a.Queue.Name < from }), err
	}
	names := make([]string, 0, len(requested))
	for _, t := range requested {
		if t.Topic >= from {
			names = append(names, t.Topic)
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	topics := make([]kmsg.MetadataRequestTopic, len(names))
	for i := range names {
		topics[i].Topic = &names[i]
	}
	found := c.resolveTopics(ctx, r, topics, false)
	for i := range found {
		found[i].Queue.Name = cmp.Or(found[i].Queue.Name, names[i])
	}
	return found, nil
}
