package kafkawire

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/sharesession"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// The values of ShareAcquireMode (KIP-1206).
const (
	acquireBatches     = 0
	acquireRecordLimit = 1
)

// shareFetch handles ShareFetch (78) v1–2. v2 adds lock renewal and an exact record limit. Any
// broker serves any partition. MinBytes and BatchSize have no effect: the response is sent as
// soon as a record is acquired. As in Kafka, the sender need not be a current member.
func (c *conn) shareFetch(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.ShareFetchRequest)
	resp := &shareFetchResponse{ShareFetchResponse: req.ResponseKind().(*kmsg.ShareFetchResponse)}
	update, acks, err := decodeShareFetch(req)
	var session *sharesession.Session
	if err == nil {
		session, err = c.advanceShareSession(r, update)
	}
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = codeOf(err), message(err)
		return resp.ShareFetchResponse, nil
	}
	fetch := queentype.ShareFetchRequest{
		Consumer: session.Consumer, Acks: acks, Room: &resp.memory,
		MaxRecords: int(req.MaxRecords), RecordLimit: req.ShareAcquireMode == acquireRecordLimit,
		MaxBytes: c.fetchBytesMax(r, req.MaxBytes),
	}
	if req.ShareSessionEpoch != sharesession.EpochClose && req.MaxRecords > 0 && req.MaxBytes > 0 {
		resp.ThrottleMillis = c.fetchThrottle(r)
		if resp.ThrottleMillis == 0 {
			fetch.Partitions = slices.Clone(session.Fetching)
		} else {
			req.MaxWaitMillis = 0
		}
	}
	// The wait can be long. Shrink the reservation to the memory still in use.
	req.Topics, req.ForgottenTopicsData = nil, nil
	wait := c.parkFetch(r, fetchBytes+partitionBytes*int64(len(fetch.Partitions)+len(acks))+ackBytesFactor*int64(r.size), req.MaxWaitMillis)
	fetch.MaxWait = min(max(0, time.Duration(wait)*time.Millisecond), c.srv.cfg.FetchWaitMax)
	results := c.runShareFetch(ctx, r, fetch, req.IsRenewAck)
	resp.unsent = results.unsent
	switch req.ShareSessionEpoch {
	case sharesession.EpochOpen: // later responses omit idle partitions
		for _, p := range session.Fetching {
			results.of(p)
		}
	case sharesession.EpochClose:
		c.closeShareSessions(session)
	}
	size := 0
	for p, result := range results.partitions {
		if len(result.Acquired) > 0 {
			session.Acquired(p)
		}
		size += batchBytes(result.Batches)
	}
	resp.ThrottleMillis = max(resp.ThrottleMillis, c.charge(r, access.ConsumerByteRate, size))
	if err := c.reserveResponse(r, results.memoryEstimate()); err != nil {
		resp.release()
		resp.undo()
		return nil, err
	}
	resp.fill(results, func(err error) int16 { return c.shareCode(r, err) })
	return resp, nil
}

// decodeShareFetch validates a request and splits it into its session update and acknowledgements.
func decodeShareFetch(req *kmsg.ShareFetchRequest) (sharesession.Request, []queentype.ShareAcks, error) {
	update := sharesession.Request{Group: text(req.GroupID), Member: text(req.MemberID), Epoch: req.ShareSessionEpoch}
	var acks shareAcks
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			ref := partitionRef("", t.TopicID, p.Partition)
			update.Add = append(update.Add, ref)
			for _, b := range p.AcknowledgementBatches {
				acks.add(ref, b.FirstOffset, b.LastOffset, b.AcknowledgeTypes)
			}
		}
	}
	for _, t := range req.ForgottenTopicsData {
		for _, number := range t.Partitions {
			update.Forget = append(update.Forget, partitionRef("", t.TopicID, number))
		}
	}
	var err error
	switch {
	case req.ShareAcquireMode != acquireBatches && req.ShareAcquireMode != acquireRecordLimit:
		err = fmt.Errorf("%w: the acquire mode is %d, must be 0 or 1", queentype.ErrInvalidRequest, req.ShareAcquireMode)
	case req.IsRenewAck && cmp.Or(req.MaxWaitMillis, req.MinBytes, req.MaxBytes, req.MaxRecords) != 0:
		err = fmt.Errorf("%w: with IsRenewAck, the wait time and the byte and record limits must be 0", queentype.ErrInvalidRequest)
	case req.ShareSessionEpoch == sharesession.EpochOpen && len(acks.list) > 0:
		err = fmt.Errorf("%w: the request that opens a share session cannot acknowledge records", queentype.ErrInvalidRequest)
	}
	return update, acks.list, err
}

// runShareFetch passes the valid and authorized partitions of fetch to the engine.
func (c *conn) runShareFetch(ctx context.Context, r *request, fetch queentype.ShareFetchRequest, mayRenew bool) shareResults {
	results := shareResults{partitions: map[queentype.PartitionRef]*shareResult{}}
	denied := c.deniedShareTopics(ctx, r, fetch)
	check := func(p queentype.PartitionRef) error {
		if p.Queue == (queentype.QueueRef{}) {
			return queentype.ErrUnknownQueueID
		}
		return denied[p.Queue]
	}
	fetch.Acks = slices.DeleteFunc(fetch.Acks, func(a queentype.ShareAcks) bool {
		result := results.of(a.Partition)
		result.ackErr = cmp.Or(check(a.Partition), checkRenewal(a, mayRenew))
		return result.ackErr != nil
	})
	fetch.Partitions = slices.DeleteFunc(fetch.Partitions, func(p queentype.PartitionRef) bool {
		err := check(p)
		if err != nil {
			results.of(p).Err, fetch.MaxWait = err, 0
		}
		return err != nil
	})
	ctx, cancel := context.WithTimeoutCause(ctx, fetch.MaxWait+c.srv.cfg.ProduceTimeout, queentype.ErrTimedOut)
	defer cancel()
	// Losing a permission ends the wait. The client's next request gets the authorization error.
	permitted := func(ctx context.Context) error {
		if r.require(access.Read, access.Group(fetch.Group)) != nil || len(c.deniedShareTopics(ctx, r, fetch)) > 0 {
			return context.Canceled
		}
		return nil
	}
	watched, stop := c.srv.cfg.Access.Watch(ctx, func(*access.Image) error { return permitted(ctx) })
	defer stop()
	got, err := c.srv.engine.ShareFetch(watched, fetch)
	// A last attempt outlasts a shutdown or timeout, which hides a later disconnect or revocation from the engine.
	if got.Unsent != nil && watched.Err() != nil && (errors.Is(context.Cause(c.ctx), errDisconnected) || permitted(context.WithoutCancel(ctx)) != nil) {
		got.Unsent()
		got.Partitions, got.Unsent = nil, nil
	}
	if err != nil {
		got.AckErrs = slices.Repeat([]error{err}, len(fetch.Acks))
		got.Partitions = slices.Repeat([]queentype.ShareFetched{{Err: err}}, len(fetch.Partitions))
	}
	results.lockMillis, results.unsent = int32(got.LockDuration.Milliseconds()), got.Unsent
	for i, err := range got.AckErrs {
		results.of(fetch.Acks[i].Partition).ackErr = err
	}
	for i, p := range got.Partitions {
		if len(p.Acquired) > 0 || p.Err != nil && !errors.Is(p.Err, context.Canceled) {
			results.of(fetch.Partitions[i]).ShareFetched = p
		}
	}
	return results
}

func (c *conn) deniedShareTopics(ctx context.Context, r *request, fetch queentype.ShareFetchRequest) map[queentype.QueueRef]error {
	return c.deniedTopics(ctx, r, access.Read, len(fetch.Acks)+len(fetch.Partitions), func(i int) queentype.QueueRef {
		if i < len(fetch.Acks) {
			return fetch.Acks[i].Partition.Queue
		}
		return fetch.Partitions[i-len(fetch.Acks)].Queue
	})
}

// shareCode maps the error of a partition in ShareFetch or ShareAcknowledge. A transient error
// becomes KAFKA_STORAGE_ERROR: clients drop their acknowledgements after a leader error, and the
// Java client fails on a timeout.
func (c *conn) shareCode(r *request, err error) int16 {
	if c.ctx.Err() == nil { // a disconnect is not unexpected
		err = c.logUnexpected(r, err)
	}
	if code := adminCode(err); code != errcode.RequestTimedOut {
		return code
	}
	return errcode.KafkaStorage
}
