package store

import (
	"context"

	"github.com/jackc/pgx/v5"
)

var (
	partitionPageSQL  = statement("partition_page")
	segmentsAtTimeSQL = statement("segments_at_time")
	logsPurgeSQL      = statement("logs_purge")
)

// PartitionPage returns a queue's first limit partitions from number from on, in order.
func (db *DB) PartitionPage(ctx context.Context, queueID int64, from, limit int) ([]PartitionRow, error) {
	return inEpoch(collect(ctx, db, db.read, "list partitions", db.readError, scanPartition, partitionPageSQL, []any{queueID, from, limit}))
}

// SegmentsAtTime is SegmentAtTime for each partition and its time. A row is zero if there is no such
// segment. Its Header is nil if the segment exceeds bytesMax or is in an object: use SegmentAtTime then.
func (db *DB) SegmentsAtTime(ctx context.Context, partitions, times []int64, bytesMax int) ([]SegmentRow, error) {
	type numbered struct {
		i int
		SegmentRow
	}
	rows, err := readRows(ctx, db, db.read, "find segments by time", func(row pgx.CollectableRow) (s numbered, err error) {
		err = row.Scan(&s.i, &s.Partition, &s.End, &s.Base, &s.CreatedAt, &s.MaxTimestamp, &s.Epoch, &s.Records, &s.Size, &s.Header, &s.Data)
		return s, err
	}, segmentsAtTimeSQL, partitions, times, bytesMax)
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
	results, err := only(writeRows(ctx, db, db.admin, "purge partitions", pgx.RowTo[[]*int64], logsPurgeSQL, partitions, before))
	starts := make([]int64, len(results))
	for i, start := range results {
		starts[i] = orMinus1(start)
	}
	return starts, err
}

// CursorsInSmallQueues returns all of a group's committed offsets, as Cursors does, except those in
// queues with more than partitionsMax partitions.
func (db *DB) CursorsInSmallQueues(ctx context.Context, group string, partitionsMax int) ([]CursorRow, error) {
	return readRows(ctx, db, db.read, "list committed offsets", scanCursor, cursorListSQL, group, partitionsMax)
}
