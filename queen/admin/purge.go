package admin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"queenmq/queen/queentype"
)

// OffsetPage holds an offset for each partition of a page.
type OffsetPage struct {
	Partitions []queentype.Partition
	Offsets    []int64
	Purged     []MessageCount // only from a purge
	Next       int            // the first partition number of the next page, or 0 after the last
}

// OffsetsAt returns, for up to 1,000 partitions, the first offset whose timestamp is at or after the
// given time, or the end of the log if there is none.
func (c Caller) OffsetsAt(ctx context.Context, queue string, fromPartition, limit int, at time.Time) (page OffsetPage, _ error) {
	if err := c.Require(DescribeQueue, queue, ""); err != nil {
		return page, err
	}
	return readOffsets(ctx, c.engine, queue, fromPartition, limit, &at)
}

// PartitionNumber returns the number of the partition that has index others before it. The two differ
// only where idle partitions were deleted. Beyond the last partition, it returns q.Partitions.
func (c Caller) PartitionNumber(ctx context.Context, q queentype.Queue, index int) (number int, _ error) {
	if q.FreeNumbers == 0 {
		return index, nil
	}
	if err := c.Require(DescribeQueue, q.Name, ""); err != nil {
		return 0, err
	}
	for index > 0 {
		page, next, err := c.engine.Partitions(ctx, q.Name, number, index)
		if err != nil || next == 0 {
			return q.Partitions, err
		}
		index, number = index-len(page), next
	}
	return number, nil
}

// readOffsets is OffsetsAt. Without a time, it returns the ends of the logs.
func readOffsets(ctx context.Context, engine Engine, queue string, from, limit int, at *time.Time) (page OffsetPage, err error) {
	if limit < 1 || limit > partitionsMax {
		limit = partitionsMax
	}
	page.Partitions, page.Next, err = engine.Partitions(ctx, queue, from, limit)
	if err != nil {
		return page, err
	}
	var queries []queentype.OffsetQuery
	for _, p := range page.Partitions {
		page.Offsets = append(page.Offsets, p.LogEnd)
		if at != nil { // negative timestamps have special meanings
			queries = append(queries, queentype.OffsetQuery{Partition: partitionOf(queue, p), Timestamp: max(at.UnixMilli(), 0), CurrentEpoch: -1})
		}
	}
	if queries == nil {
		return page, nil
	}
	found, err := engine.Offsets(ctx, queries)
	for i, f := range found {
		if f.Err != nil && !errors.Is(f.Err, queentype.ErrUnknownPartition) { // a deleted partition has no messages
			return page, f.Err
		} else if f.Err == nil && f.Offset >= 0 {
			page.Offsets[i] = f.Offset
		}
	}
	return page, err
}

func partitionOf(queue string, p queentype.Partition) queentype.PartitionRef {
	return queentype.PartitionRef{Queue: queentype.QueueRef{Name: queue}, Number: int32(p.Number)}
}

// Purge selects the messages to delete. Without Before and BeforeOffset, it selects all.
type Purge struct {
	Queue         string
	Partition     string // empty: up to 1,000 partitions, starting at FromPartition
	FromPartition int
	Before        *time.Time
	BeforeOffset  *int64 // requires Partition
	DryRun        bool   // only count the messages
}

// Purge deletes messages with maintenance.Retention.Truncate. It returns the partitions as they were,
// their new log starts, and how many messages each had below that.
func (c Caller) Purge(ctx context.Context, p Purge) (page OffsetPage, _ error) {
	err := c.Require(DeleteQueue, p.Queue, "")
	limit := partitionsMax
	unknown := fmt.Errorf("%w: %q of queue %q", queentype.ErrUnknownPartition, p.Partition, p.Queue)
	switch {
	case err != nil:
		return page, err
	case p.BeforeOffset != nil && (p.Partition == "" || p.Before != nil):
		return page, invalid("beforeOffset: requires partition, and cannot be combined with before")
	case p.BeforeOffset != nil && *p.BeforeOffset < 0:
		return page, invalid("beforeOffset: must not be negative")
	case p.Partition != "" && p.FromPartition > 0:
		return page, invalid("fromPartition: cannot be combined with partition")
	case p.Partition != "":
		found, err := c.engine.GroupPositions(ctx, queentype.PositionsQuery{Queue: p.Queue, Partition: p.Partition, Limit: 1, SkipWaiting: true})
		if err != nil {
			return page, err
		}
		if len(found.Partitions) == 0 {
			return page, unknown
		}
		p.FromPartition, limit = found.Partitions[0].Number, 1
	}
	page, err = readOffsets(ctx, c.engine, p.Queue, p.FromPartition, limit, p.Before)
	if err != nil {
		return page, err
	}
	if p.Partition != "" {
		if len(page.Partitions) == 0 || page.Partitions[0].Name != p.Partition { // deleted meanwhile
			return OffsetPage{}, unknown
		}
		page.Next = 0
	}
	truncations := make([]queentype.Truncation, len(page.Partitions))
	for i, partition := range page.Partitions {
		truncations[i] = queentype.Truncation{Partition: partitionOf(p.Queue, partition), Before: page.Offsets[i]}
		if p.BeforeOffset != nil {
			truncations[i].Before, page.Offsets[i] = *p.BeforeOffset, *p.BeforeOffset
		} else if p.Before != nil {
			truncations[i].Time = time.UnixMilli(max(p.Before.UnixMilli(), 0))
		}
	}
	page.Purged = countMessages(ctx, c.engine, p.Queue, page.Partitions, page.Offsets)
	if p.DryRun {
		return page, nil
	}
	purged := OffsetPage{Next: page.Next}
	for i, t := range c.engine.Truncate(ctx, truncations) {
		page.Offsets[i] = t.LogStart
		switch {
		case t.Err == nil:
			purged.Partitions, purged.Offsets = append(purged.Partitions, page.Partitions[i]), append(purged.Offsets, t.LogStart)
			purged.Purged = append(purged.Purged, page.Purged[i])
		case p.Partition != "" || !errors.Is(t.Err, queentype.ErrUnknownPartition): // a page omits those deleted meanwhile
			return page, t.Err
		}
	}
	return purged, nil
}
