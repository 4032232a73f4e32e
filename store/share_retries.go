package store

import (
	"context"
	"slices"
)

// A record that waits for a retry is a row of share_retries, so that a group's calls do not slow
// down with their number. ShareState lists the due ones, and ApplyShare moves those that a broker
// proposes back to share_ranges. A replayed dead letter enters the group in the same way. Its
// letter stays, hidden, until the record is finished, because the log may no longer hold it.

// PendingReplays returns those of the offsets that are unfinished replays, each with its key for DeadSegment.
func (db *DB) PendingReplays(ctx context.Context, k ShareKey, offsets []int64) ([][2]int64, error) {
	return query[[2]int64](ctx, db, shareReplaysPendingSQL, namedArgs{{"group", k.Group}, {"partition", k.Partition}, {"offsets", offsets}})
}

// PurgeReplayed deletes up to rowsMax dead letters whose replay has ended, and returns their number.
func (db *DB) PurgeReplayed(ctx context.Context, rowsMax int) (int, error) {
	return only(query[int](ctx, db, shareReplaysPurgeSQL, namedArgs{{"limit", rowsMax}}))
}

// WaitingRecords returns a group's offsets from first to last that wait for a retry or for their key, or may just have left that state.
func (db *DB) WaitingRecords(ctx context.Context, k ShareKey, first, last int64) ([]int64, error) {
	return query[int64](ctx, db, shareWaitingSQL, namedArgs{{"partition", k.Partition}, {"group", k.Group}, {"first", first}, {"last", last}})
}

// DropKeyBacklogs skips some of a group's records that wait for their keys, below an offset in each partition. It reports whether
// to call it again.
func (db *DB) DropKeyBacklogs(ctx context.Context, group string, partitions, before []int64) (bool, error) {
	return only(query[bool](ctx, db, keysBacklogDropSQL, namedArgs{
		{"partitions", partitions}, {"groups", slices.Repeat([]string{group}, len(partitions))}, {"before", before},
	}))
}
