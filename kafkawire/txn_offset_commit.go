package kafkawire

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/consumergroup"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// txnOffsetCommit handles TxnOffsetCommit (28) v0–6 on the group's coordinator. v3 names the
// member, v5 adds the group to the transaction (KIP-890), and v6 identifies topics by id.
func (c *conn) txnOffsetCommit(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.TxnOffsetCommitRequest)
	resp := req.ResponseKind().(*kmsg.TxnOffsetCommitResponse)
	commit := asOffsetCommit(req)
	var fence store.Fence
	code := c.txnCode(r, r.require(access.Write, access.TransactionalID(req.TransactionalID)))
	if code == errcode.None {
		fence, code = c.checkTxnMember(r, commit)
	}
	stored := c.storeOffsets(ctx, r, commit, code, func(ctx context.Context, cursors []queentype.Cursor) ([]queentype.Cursor, error) {
		defer c.srv.groups.KeepSession(c.ctx, req.Group, fence, req.MemberID)() // franz-go sends its heartbeats on this connection
		producer := txnProducer(req.TransactionalID, req.ProducerID, req.ProducerEpoch)
		return c.srv.engine.CommitTxnOffsets(ctx, producer, req.Group, fence, cursors, req.Version >= 5)
	}, func(err error) int16 { return abortable(c.txnCode(r, err), req.Version >= 4) })
	// If the group rebalanced during the write, the next owner may have read the old offset
	// before this one was pending. Both would then commit, so this transaction must abort.
	if code == errcode.None {
		_, code = c.checkTxnMember(r, commit)
	}
	for _, t := range stored.Topics {
		rt := kmsg.TxnOffsetCommitResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			rt.Partitions = append(rt.Partitions, kmsg.TxnOffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: cmp.Or(p.ErrorCode, code)})
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return resp, nil
}

// asOffsetCommit returns the OffsetCommit with the same member and offsets.
func asOffsetCommit(req *kmsg.TxnOffsetCommitRequest) *kmsg.OffsetCommitRequest {
	commit := &kmsg.OffsetCommitRequest{Version: 9, Group: req.Group, Generation: req.Generation, MemberID: req.MemberID, InstanceID: req.InstanceID}
	if req.Version >= 6 {
		commit.Version = 10
	}
	for _, t := range req.Topics {
		ct := kmsg.OffsetCommitRequestTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			ct.Partitions = append(ct.Partitions, kmsg.OffsetCommitRequestTopicPartition{Partition: p.Partition, Offset: p.Offset, LeaderEpoch: p.LeaderEpoch, Metadata: p.Metadata})
		}
		commit.Topics = append(commit.Topics, ct)
	}
	return commit
}

// checkTxnMember checks the coordinator and, if the request names one, the member.
func (c *conn) checkTxnMember(r *request, req *kmsg.OffsetCommitRequest) (store.Fence, int16) {
	fence, code := c.checkCoordinator(r, access.Read, req.Group)
	if code != errcode.None || req.Generation < 0 && req.MemberID == "" && req.InstanceID == nil {
		return fence, code
	}
	code = c.srv.groups.ValidateCommit(req.Group, fence, req.MemberID, text(req.InstanceID), req.Generation, req.Version,
		func(image *consumergroup.TopicImage) []consumergroup.TopicPartition {
			return commitPartitions(req, image)
		})
	switch {
	case code == errcode.RebalanceInProgress:
		// The generation is current, and its owners have not read any offsets yet.
		return fence, errcode.None
	case r.version < 6 && (code == errcode.StaleMemberEpoch || code == errcode.GroupIDNotFound):
		return fence, errcode.IllegalGeneration
	}
	return fence, code
}
