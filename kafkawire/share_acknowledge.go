package kafkawire

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/sharesession"
	"queenmq/queen/queentype"
)

// shareAcknowledge handles ShareAcknowledge (79) v1–2. v2 adds lock renewal. Every offset
// without a live lock gets INVALID_RECORD_STATE, whereas Kafka ignores offsets below the start.
func (c *conn) shareAcknowledge(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.ShareAcknowledgeRequest)
	resp := req.ResponseKind().(*kmsg.ShareAcknowledgeResponse)
	var session *sharesession.Session
	err := errOpenWithAcknowledge
	if req.ShareSessionEpoch != sharesession.EpochOpen {
		session, err = c.advanceShareSession(r, sharesession.Request{Group: text(req.GroupID), Member: text(req.MemberID), Epoch: req.ShareSessionEpoch})
	}
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = codeOf(err), message(err)
		return resp, nil
	}
	var acks shareAcks
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			for _, b := range p.AcknowledgementBatches {
				acks.add(partitionRef("", t.TopicID, p.Partition), b.FirstOffset, b.LastOffset, b.AcknowledgeTypes)
			}
		}
	}
	results := c.runShareFetch(ctx, r, queentype.ShareFetchRequest{Consumer: session.Consumer, Acks: acks.list}, req.IsRenewAck)
	if req.ShareSessionEpoch == sharesession.EpochClose {
		c.closeShareSessions(session)
	}
	resp.AcquisitionLockTimeoutMillis = results.lockMillis
	for _, topic := range results.byTopic() {
		rt := kmsg.ShareAcknowledgeResponseTopic{TopicID: topic[0].Queue.TopicID}
		for _, p := range topic {
			err := results.of(p).ackErr
			rt.Partitions = append(rt.Partitions,
				kmsg.ShareAcknowledgeResponseTopicPartition{Partition: p.Number, ErrorCode: c.shareCode(r, err), ErrorMessage: r.partitionMessage(err)})
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return resp, nil
}

var errOpenWithAcknowledge = fmt.Errorf("%w: only ShareFetch can open a share session", sharesession.ErrEpoch)

// shareAcks collects the acknowledgements of a request. It merges the entries of a repeated
// partition, so that they are validated and applied together.
type shareAcks struct {
	list  []queentype.ShareAcks
	index map[queentype.PartitionRef]int
}

// ackBytesFactor estimates the memory of collected acknowledgements, per request byte.
const ackBytesFactor = 4

func (a *shareAcks) add(p queentype.PartitionRef, first, last int64, types []int8) {
	if a.index == nil {
		a.index = map[queentype.PartitionRef]int{}
	}
	i, ok := a.index[p]
	if !ok {
		i = len(a.list)
		a.index[p], a.list = i, append(a.list, queentype.ShareAcks{Partition: p})
	}
	batch := queentype.ShareAckBatch{First: first, Last: last, Types: make([]queentype.ShareAckType, len(types))}
	for k, t := range types {
		batch.Types[k] = queentype.ShareAckType(t)
	}
	a.list[i].Batches = append(a.list[i].Batches, batch)
}

func checkRenewal(acks queentype.ShareAcks, mayRenew bool) error {
	if !mayRenew && slices.ContainsFunc(acks.Batches, func(b queentype.ShareAckBatch) bool { return slices.Contains(b.Types, queentype.ShareRenew) }) {
		return fmt.Errorf("%w: renewing a lock needs version 2 and IsRenewAck", queentype.ErrInvalidRequest)
	}
	return nil
}
