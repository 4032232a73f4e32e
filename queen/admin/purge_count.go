package admin

import (
	"context"
	"time"

	"queenmq/queen/queentype"
	"queenmq/store"
)

// countTime limits counting the messages of one page of a purge.
const countTime = 5 * time.Second

// MessageCount is the number of messages that a consumer could read in a range of offsets. Transaction
// markers, aborted messages and the gaps of compaction are not among them.
type MessageCount struct {
	N int64
	// AtMost is set if a part of the range could not be read in time, or lies behind an open transaction.
	// N then includes each offset of that part.
	AtMost bool
}

// Add adds another count.
func (c *MessageCount) Add(other MessageCount) { c.N, c.AtMost = c.N+other.N, c.AtMost || other.AtMost }

// countMessages counts each partition's messages below an offset. It reads messages only where offsets may
// be without one. It cannot fail, because a purge must also delete a log that cannot be read.
func countMessages(ctx context.Context, engine Engine, queue string, partitions []queentype.Partition, before []int64) []MessageCount {
	timeout := countTime
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	counts, left := make([]MessageCount, len(partitions)), make([]store.OffsetRange, len(partitions))
	for i, p := range partitions {
		left[i] = store.OffsetRange{Partition: p.ID, From: p.LogStart, To: max(min(before[i], p.LogEnd), p.LogStart)}
	}
	ends, _ := engine.GaplessEnds(ctx, left)
	for i, end := range ends {
		counts[i].N, left[i].From = end-left[i].From, end
	}
	for i := range left {
		r := &left[i]
		for r.From < r.To && ctx.Err() == nil {
			n, next := countNext(ctx, engine, queentype.FetchItem{Queue: queue, Partition: partitions[i].Name, Offset: r.From, MaxBytes: readBytesMax}, *r)
			if next <= r.From {
				break
			}
			counts[i].N, r.From = counts[i].N+n, next
		}
		counts[i].Add(MessageCount{r.To - r.From, r.From < r.To})
	}
	return counts
}

// countNext counts the messages at the start of a range, and returns the offset that it has reached.
func countNext(ctx context.Context, engine Engine, item queentype.FetchItem, r store.OffsetRange) (n, next int64) {
	if ends, err := engine.GaplessEnds(ctx, []store.OffsetRange{r}); err == nil && ends[0] > r.From {
		return ends[0] - r.From, ends[0]
	}
	var memory queentype.AnswerRoom
	defer memory.Release()
	got, err := engine.Fetch(ctx, queentype.FetchRequest{Items: []queentype.FetchItem{item}, MaxBytes: item.MaxBytes, Room: &memory})
	if err != nil || got[0].Err != nil {
		return 0, r.From
	}
	messages, _ := below(got[0].Messages, r.To)
	return int64(len(messages)), min(got[0].Next, r.To)
}
