package store

import (
	"context"
)

// A record that waits for a retry is a row of share_retries, so that a group's calls do not slow
// down with their number. ShareState lists the due ones, and ApplyShare moves those that a broker
// proposes back to share_ranges. A replayed dead letter enters the group in the same way. Its
// letter stays, hidden, until the record is finished, because the log may no longer hold it.

// PendingReplays returns those of the offsets that are unfinished replays, each with its key for DeadSegment.
func (db *DB) PendingReplays(ctx context.Context, k ShareKey, offsets []int64) ([][2]int64, error) {
	return Query[[2]int64](ctx, db, shareReplaysPendingSQL, Args{{"group", k.Group}, {"partition", k.Partition}, {"offsets", offsets}})
}

// PurgeReplayed deletes up to rowsMax dead letters whose replay has ended, and returns their number.
func (db *DB) PurgeReplayed(ctx context.Context, rowsMax int) (int, error) {
	return only(Query[int](ctx, db, shareReplaysPurgeSQL, Args{{"limit", rowsMax}}))
}
