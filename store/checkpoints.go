package store

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
)

// Checkpoint names an HTTP group's record of its unfinished partitions in a queue. With it, a scan
// skips the finished partitions; see ScanCursor.
type Checkpoint struct {
	GroupQueue
	Needed bool // the queue is large enough for one to be created
	// Current means that nothing was written since. Only its unfinished partitions can have changed.
	Current bool
}

// CheckpointsDue lists the checkpoints for which AdvanceCheckpoint may have work. Only the given
// groups need a new checkpoint, and only in queues that have more than partitionsMin partitions.
func (db *DB) CheckpointsDue(ctx context.Context, partitionsMin int, groups []GroupQueue) ([]Checkpoint, error) {
	queues, names := make([]int64, len(groups)), make([]string, len(groups))
	for i, g := range groups {
		queues[i], names[i] = g.Queue, g.Group
	}
	return queryRows(ctx, db, checkpointsDueSQL, namedArgs{{"partitions", partitionsMin}, {"queues", queues}, {"groups", names}}, func(row pgx.CollectableRow) (c Checkpoint, err error) {
		err = row.Scan(&c.Queue, &c.Group, &c.Needed, &c.Current)
		return c, err
	})
}

// CheckpointStep is the result of AdvanceCheckpoint. The zero value precedes the first step.
type CheckpointStep struct {
	Behind   bool // the checkpoint has yet to reach the end of the feed
	Resolved int  // of the recorded partitions, those that have become finished or delayed
	last     dueKey
}

// More reports whether further recorded partitions follow those that the step checked.
func (s CheckpointStep) More() bool { return s.last.at.Valid }

// AdvanceCheckpoint moves a checkpoint over about limit feed entries. It also checks up to limit
// recorded partitions again: those after the previous step's, or else the first. If the group is
// gone, it deletes the checkpoint. It waits for no lock, and is safe to repeat.
func (db *DB) AdvanceCheckpoint(ctx context.Context, c Checkpoint, previous CheckpointStep, limit int) (CheckpointStep, error) {
	after := previous.last
	if !previous.More() {
		after.at = pgtype.Timestamptz{InfinityModifier: pgtype.NegativeInfinity, Valid: true}
	}
	return only(queryRows(ctx, db, checkpointAdvanceSQL, namedArgs{
		{"queue", c.Queue},
		{"group", c.Group},
		{"create", c.Needed},
		{"limit", limit},
		{"after_due", after.at},
		{"after_partition", after.partition.Int64},
	}, func(row pgx.CollectableRow) (s CheckpointStep, err error) {
		err = row.Scan(&s.Behind, &s.Resolved, &s.last.at, &s.last.partition)
		return s, err
	}))
}
