package store

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// PartitionPage returns a queue's first limit partitions from number from on, in order.
func (db *DB) PartitionPage(ctx context.Context, queueID int64, from, limit int) ([]PartitionRow, error) {
	return inEpoch(queryWithEpoch(ctx, db, partitionPageSQL, namedArgs{{"queue", queueID}, {"from", from}, {"limit", limit}}, scanPartition))
}

// SegmentsAtTime returns, for each partition, the first segment at or above the log start whose running maximum
// timestamp is at least its time (milliseconds). Normally it holds the first record with such a timestamp. If the
// maximum came from a record that has been deleted, the caller must scan the following segments.
//
// A row is zero if there is no such segment. Its Header is nil if the segment exceeds bytesMax or is in an object.
func (db *DB) SegmentsAtTime(ctx context.Context, partitions, times []int64, bytesMax int) ([]SegmentRow, error) {
	type numbered struct {
		i int
		SegmentRow
	}
	rows, err := queryRows(ctx, db, segmentsAtTimeSQL, namedArgs{
		{"partitions", partitions}, {"times", times}, {"bytes_max", bytesMax},
	}, func(row pgx.CollectableRow) (s numbered, err error) {
		err = row.Scan(&s.i, &s.Partition, &s.End, &s.Base, &s.CreatedAt, &s.MaxTimestamp, &s.Epoch, &s.Records, &s.Size, &s.Header, &s.Data)
		return s, err
	})
	if err != nil {
		return nil, err
	}
	segments := make([]SegmentRow, len(partitions))
	for _, r := range rows {
		if r.InObject() {
			r.Header, r.Data = nil, nil
		}
		segments[r.i-1] = r.SegmentRow
	}
	return segments, nil
}

// PurgeLogs is PurgeLog for distinct partitions in one commit. It returns the log start of each, or -1
// if the partition needs PurgeLog because it is gone, is locked or has a replay to cancel.
func (db *DB) PurgeLogs(ctx context.Context, partitions, before []int64) ([]int64, error) {
	results, err := only(query[[]*int64](ctx, db, logsPurgeSQL, namedArgs{{"partitions", partitions}, {"before", before}}))
	starts := make([]int64, len(results))
	for i, start := range results {
		starts[i] = orMinus1(start)
	}
	return starts, err
}

// CursorsInSmallQueues returns all of a group's committed offsets, as Cursors does, except those in
// queues with more than partitionsMax partitions.
func (db *DB) CursorsInSmallQueues(ctx context.Context, group string, partitionsMax int) ([]CursorRow, error) {
	return queryRows(ctx, db, cursorListSQL, namedArgs{{"group", group}, {"limit", partitionsMax}}, scanCursor)
}

// NewestTimestamps returns the running maximum timestamp at the end of each partition, or 0 for a partition without segments.
func (db *DB) NewestTimestamps(ctx context.Context, partitions []int64) ([]int64, error) {
	return query[int64](ctx, db, newestTimestampsSQL, namedArgs{{"partitions", partitions}})
}
