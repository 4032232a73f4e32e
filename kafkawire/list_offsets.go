package kafkawire

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// The special timestamps of ListOffsets. Without tiered storage, the earliest local
// offset is the log start, and there is no tiered or pending-upload offset.
const (
	timeLatest          = -1
	timeEarliest        = -2
	timeMaxTimestamp    = -3 // v7 (KIP-734)
	timeEarliestLocal   = -4 // v8 (KIP-405)
	timeLatestTiered    = -5 // v9 (KIP-1005)
	timeEarliestPending = -6 // v11 (KIP-1023)
)

// offsetTarget locates the response entry of a query and holds the requested timestamp.
type offsetTarget struct {
	topic, partition int
	time             int64
}

// listOffsets handles ListOffsets (2) v0–11. A timestamp finds the first record at or
// after it. With read_committed, the log ends at the last stable offset.
// A partition listed twice gets a single error.
//
// Kafka 4 has dropped v0, but Burrow up to 1.9.3 sends no other. It finds only the start and the end
// here, because its lookup by time returned the offsets of log files.
func (c *conn) listOffsets(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.ListOffsetsRequest)
	resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
	if req.Version >= 10 {
		var cancel context.CancelFunc
		ctx, cancel = withRequestTimeout(ctx, req.TimeoutMillis)
		defer cancel()
	}
	type partitionKey struct {
		topic     string
		partition int32
	}
	counts := make(map[partitionKey]int)
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			counts[partitionKey{t.Topic, p.Partition}]++
		}
	}
	var queries []queentype.OffsetQuery
	var targets []offsetTarget
	for i, t := range req.Topics {
		rt := kmsg.NewListOffsetsResponseTopic()
		rt.Topic = t.Topic
		denied := r.require(access.Describe, access.Topic(t.Topic))
		for _, p := range t.Partitions {
			count := counts[partitionKey{t.Topic, p.Partition}]
			if count == 0 {
				continue // a duplicate, already reported
			}
			counts[partitionKey{t.Topic, p.Partition}] = 0
			rp := kmsg.NewListOffsetsResponseTopicPartition()
			rp.Partition, rp.Offset, rp.Timestamp, rp.LeaderEpoch = p.Partition, -1, -1, -1
			timestamp, code := queryTimestamp(p.Timestamp, req.Version)
			switch {
			case denied != nil:
				rp.ErrorCode = codeOf(denied)
			case count > 1:
				rp.ErrorCode = errcode.InvalidRequest
			case !validTopicName(t.Topic):
				rp.ErrorCode = errcode.UnknownTopicOrPartition
			case code != errcode.None:
				rp.ErrorCode = code
			default:
				queries = append(queries, queentype.OffsetQuery{
					Partition: partitionRef(t.Topic, [16]byte{}, p.Partition),
					Timestamp: timestamp, CurrentEpoch: p.CurrentLeaderEpoch, ReadCommitted: req.IsolationLevel == readCommitted,
				})
				targets = append(targets, offsetTarget{i, len(rt.Partitions), p.Timestamp})
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		resp.Topics = append(resp.Topics, rt)
	}
	if len(queries) == 0 {
		return resp, nil
	}
	results, err := c.srv.engine.Offsets(ctx, queries)
	for k, target := range targets {
		rp := &resp.Topics[target.topic].Partitions[target.partition]
		var a queentype.OffsetAnswer
		a.Err = err
		if err == nil {
			a = results[k]
		}
		if a.Err != nil {
			rp.ErrorCode = codeOf(c.logUnexpected(r, orClientTimeout(ctx, a.Err)))
			continue
		}
		switch target.time {
		case timeLatestTiered, timeEarliestPending: // queried only to detect errors
		default:
			rp.Offset, rp.Timestamp, rp.LeaderEpoch = a.Offset, a.Timestamp, a.Epoch
			if req.Version == 0 {
				rp.OldStyleOffsets = []int64{a.Offset}
			}
		}
	}
	return resp, nil
}

// queryTimestamp translates a requested timestamp for the engine. It rejects a special
// timestamp that the request version does not define.
func queryTimestamp(t int64, version int16) (int64, int16) {
	switch {
	case t >= 0 && version >= 1, t == timeLatest, t == timeEarliest:
		return t, errcode.None
	case t == timeMaxTimestamp && version >= 7:
		return queentype.AtMaxTimestamp, errcode.None
	case t == timeEarliestLocal && version >= 8:
		return queentype.AtStart, errcode.None
	case t == timeLatestTiered && version >= 9, t == timeEarliestPending && version >= 11:
		return queentype.AtStart, errcode.None
	}
	return 0, errcode.UnsupportedVersion
}
