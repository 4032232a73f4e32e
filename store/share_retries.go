package store

import (
	"context"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
)

// A record that waits for a retry is a row of share_retries, so that a group's calls do not slow
// down with their number. ShareState lists the due ones, and ApplyShare moves those that a broker
// proposes back to share_ranges. A replayed dead letter enters the group in the same way. Its
// letter stays, hidden, until the record is finished, because the log may no longer hold it.

var (
	shareReplaySQL         = statement("share_replay")
	shareReplaysPendingSQL = statement("share_replays_pending")
	shareReplaysPurgeSQL   = statement("share_replays_purge")
)

// ReplayStatus is the result of ReplayWithID.
type ReplayStatus string

// The results of ReplayWithID. Only ReplayDone has changed anything.
const (
	ReplayDone       ReplayStatus = "replayed"
	ReplayGone       ReplayStatus = "gone"       // the letter was deleted
	ReplayOrdered    ReplayStatus = "ordered"    // the group is ordered, or was deleted
	ReplayUnfinished ReplayStatus = "unfinished" // the group has yet to finish that offset
	ReplayHeld       ReplayStatus = "held"       // the group has another unfinished job with the id
)

// ReplayWithID makes a dead letter's record available again to its share group or unordered group.
// The letter's segment must hold the record. A retry with the same call id returns the first attempt's result.
//
// In a queue in which an id counts until it is completed, hash is that of the record's id,
// and copies has its offsets below searched in the letter's partition. A zero hash skips the check.
// key is as in ShareProposal.Keys. Without it, a group that keeps order by key gets ReplayOrdered.
func (db *DB) ReplayWithID(ctx context.Context, call uuid.UUID, letter int64, hash [16]byte, copies []int64, searched int64, key *int64) (ReplayStatus, error) {
	return only(writeRows(ctx, db, db.write, "replay a dead letter", pgx.RowTo[ReplayStatus], shareReplaySQL,
		call, letter, orNull(uuid.UUID(hash)), copies, searched, key))
}

// PendingReplays returns those of the offsets that are unfinished replays, each with its key for DeadSegment.
func (db *DB) PendingReplays(ctx context.Context, k ShareKey, offsets []int64) ([][2]int64, error) {
	return readRows(ctx, db, db.read, "find replays", pgx.RowTo[[2]int64], shareReplaysPendingSQL, k.Group, k.Partition, offsets)
}

// PurgeReplayed deletes up to rowsMax dead letters whose replay has ended, and returns their number.
func (db *DB) PurgeReplayed(ctx context.Context, rowsMax int) (int, error) {
	return only(pollRows(ctx, db, db.admin, "purge replayed dead letters", pgx.RowTo[int], shareReplaysPurgeSQL, rowsMax))
}
