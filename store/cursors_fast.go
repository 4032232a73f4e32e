package store

import (
	"context"
)

// OffsetCommit is the commit of one Kafka request.
type OffsetCommit struct {
	Group   string
	Fence   Fence
	Cursors []CursorRow
}

// CommitFast is CommitCursors for the Kafka commits of several groups in one call. It serves only
// the common case, and waits for no lock. A commit that is not reported as stored has changed
// nothing, and must be sent to CommitCursors.
func (db *DB) CommitFast(ctx context.Context, commits []OffsetCommit) (stored []bool, err error) {
	rows, commitOf := fastCommitRows(commits)
	partitions, offsets, epochs, metadata := cursorColumns(rows)
	numbers, err := only(query[[]int32](ctx, db, cursorsCommitFastSQL, namedArgs{
		{"group", column(commits, func(c *OffsetCommit) string { return c.Group })},
		{"slot", column(commits, func(c *OffsetCommit) int32 { return int32(c.Fence.Slot) })},
		{"slot_epoch", column(commits, func(c *OffsetCommit) int64 { return c.Fence.Epoch })},
		{"slot_serial", column(commits, func(c *OffsetCommit) int64 { return c.Fence.Serial })},
		{"commit_set", column(commits, func(c *OffsetCommit) *int64 { return commitSet(c.Group, c.Fence, c.Cursors) })},
		{"settled_from", column(commits, func(c *OffsetCommit) int64 { return c.Fence.SettledFrom })},
		{"commit", commitOf},
		{"partition", partitions},
		{"offset", offsets},
		{"epoch", epochs},
		{"metadata", metadata},
	}))
	stored = make([]bool, len(commits))
	for _, n := range numbers {
		stored[n-1] = true
	}
	return stored, err
}

// fastCommitRows returns the offsets of all commits, each with the number of its commit. It leaves out the offsets
// of each commit that names a cursor a second time.
func fastCommitRows(commits []OffsetCommit) ([]CursorRow, []int32) {
	type cursor struct {
		group     string
		partition int64
	}
	named, numbers := map[cursor]bool{}, []int32{}
	var rows []CursorRow
	for i, c := range commits {
		before := len(named)
		for _, row := range c.Cursors {
			named[cursor{c.Group, row.Partition}] = true
		}
		if len(named) == before+len(c.Cursors) {
			for _, row := range c.Cursors {
				rows, numbers = append(rows, row), append(numbers, int32(i+1))
			}
		}
	}
	return rows, numbers
}
