package kafkawire

import (
	"cmp"
	"context"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/consumergroup"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// offsetCommit handles OffsetCommit (8) v0–10. v10 identifies topics by id. Each partition
// has its own error code, and a large commit can succeed in part.
//
// As in Kafka, an empty group accepts commits without a generation, and the timestamp of v1
// and the retention of v2–4 are ignored. Offsets are stored without a range check: kafkajs
// commits -2 to start over.
//
// A commit that fails after a wait gets COORDINATOR_LOAD_IN_PROGRESS. After Kafka's COORDINATOR_NOT_AVAILABLE,
// librdkafka disconnects, and so drops the heartbeat that has queued up behind the commit.
func (c *conn) offsetCommit(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.OffsetCommitRequest)
	fence, groupCode := c.checkCoordinatorAllowEmpty(r, access.Read, req.Group)
	if c.srv.inOutage(groupCode, req.Group) {
		groupCode = errcode.CoordinatorLoading // KafkaJS would take NOT_COORDINATOR for a rebalance
	}
	if groupCode == errcode.None {
		groupCode = c.srv.groups.ValidateCommit(req.Group, fence, req.MemberID, text(req.InstanceID), req.Generation, req.Version,
			func(image *consumergroup.TopicImage) []consumergroup.TopicPartition {
				return commitPartitions(req, image)
			})
	}
	if groupCode == errcode.None {
		c.member.identify(req.Group, req.MemberID)
		var done func()
		ctx, done = c.untilHeartbeatDue(ctx, r)
		defer done()
	}
	began := time.Now()
	return c.storeOffsets(ctx, r, req, groupCode, func(ctx context.Context, cursors []queentype.Cursor) ([]queentype.Cursor, error) {
		return c.srv.engine.CommitOffsets(ctx, req.Group, fence, cursors)
	}, func(err error) int16 {
		if ctx.Err() != nil || time.Since(began) >= slowRequest {
			return offsetFetchCode(c.logUnexpected(r, err))
		}
		return coordinatorCode(c.logUnexpected(r, err))
	}), nil
}

// storeOffsets passes the valid, authorized offsets of req to store, and maps its errors
// with code. If groupCode is an error, every partition gets it and nothing is stored.
func (c *conn) storeOffsets(ctx context.Context, r *request, req *kmsg.OffsetCommitRequest, groupCode int16,
	store func(context.Context, []queentype.Cursor) ([]queentype.Cursor, error), code func(error) int16,
) *kmsg.OffsetCommitResponse {
	resp := req.ResponseKind().(*kmsg.OffsetCommitResponse)
	var denied map[queentype.QueueRef]error
	if groupCode == errcode.None {
		denied = c.deniedTopics(ctx, r, access.Read, len(req.Topics), func(i int) queentype.QueueRef {
			return queueRef(req.Topics[i].Topic, req.Topics[i].TopicID)
		})
	}
	var cursors []queentype.Cursor
	stored := map[queentype.PartitionRef]int{} // index in cursors; the last entry for a partition wins
	for _, t := range req.Topics {
		rt := kmsg.NewOffsetCommitResponseTopic()
		rt.Topic, rt.TopicID = t.Topic, t.TopicID
		for _, p := range t.Partitions {
			rp := kmsg.NewOffsetCommitResponseTopicPartition()
			rp.Partition, rp.ErrorCode = p.Partition, groupCode
			if groupCode == errcode.None {
				rp.ErrorCode = cmp.Or(c.checkCommit(req.Version, t.Topic, p), code(denied[queueRef(t.Topic, t.TopicID)]))
			}
			if rp.ErrorCode == errcode.None {
				cursor := queentype.Cursor{
					Partition: partitionRef(t.Topic, t.TopicID, p.Partition),
					Offset:    p.Offset, Epoch: p.LeaderEpoch, Metadata: text(p.Metadata),
				}
				if i, ok := stored[cursor.Partition]; ok {
					cursors[i] = cursor
				} else {
					stored[cursor.Partition] = len(cursors)
					cursors = append(cursors, cursor)
				}
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		resp.Topics = append(resp.Topics, rt)
	}
	if len(cursors) == 0 {
		return resp
	}
	ctx, cancel := context.WithTimeoutCause(ctx, c.srv.cfg.ProduceTimeout, queentype.ErrTimedOut)
	defer cancel()
	results, err := store(ctx, cursors)
	failed := code(err)
	for i := range resp.Topics {
		t := &resp.Topics[i]
		for j := range t.Partitions {
			p := &t.Partitions[j]
			at, ok := stored[partitionRef(t.Topic, t.TopicID, p.Partition)]
			switch {
			case !ok || p.ErrorCode != errcode.None:
			case err != nil:
				p.ErrorCode = failed
			default:
				p.ErrorCode = code(results[at].Err)
			}
		}
	}
	return resp
}

// commitPartitions lists the partitions of a commit. An unknown topic gets the zero id.
func commitPartitions(req *kmsg.OffsetCommitRequest, image *consumergroup.TopicImage) []consumergroup.TopicPartition {
	var ps []consumergroup.TopicPartition
	for _, t := range req.Topics {
		id := uuid.UUID(t.TopicID)
		if req.Version < 10 {
			id = image.ByName[t.Topic].ID
		}
		for _, p := range t.Partitions {
			ps = append(ps, consumergroup.TopicPartition{Topic: id, Number: p.Partition})
		}
	}
	return ps
}

// checkCommit validates one partition of a commit without consulting the engine.
func (c *conn) checkCommit(version int16, topic string, p kmsg.OffsetCommitRequestTopicPartition) int16 {
	switch {
	case version < 10 && !validTopicName(topic), p.Partition < 0:
		return errcode.UnknownTopicOrPartition
	case len(text(p.Metadata)) > c.srv.cfg.Groups.OffsetMetadataBytesMax:
		return errcode.OffsetMetadataTooLarge
	}
	return errcode.None
}
