package store

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// ExpirableRow is a group that has committed offsets, or has begun to read a queue with named partitions.
type ExpirableRow struct {
	Group string
	// Old means that a Kafka client committed one of the offsets at least the given age ago, or that
	// the group has none in such a queue.
	Old bool
}

// ExpirableGroups returns up to groupsMax such groups, in order of name and
// starting above after. age is the threshold for ExpirableRow.Old.
func (db *DB) ExpirableGroups(ctx context.Context, after string, groupsMax int, age time.Duration) ([]ExpirableRow, error) {
	return queryRows(ctx, db, groupExpirableSQL, namedArgs{{"from", after}, {"limit", groupsMax}, {"age_ms", age.Milliseconds()}}, pgx.RowToStructByPos[ExpirableRow])
}

// GroupsSeen records that groups have, or just had, members. It also deletes the activity rows of
// up to rowsMax groups that have no committed offsets and were not seen for the duration keepFor.
func (db *DB) GroupsSeen(ctx context.Context, groups []string, keepFor time.Duration, rowsMax int) error {
	if groups == nil {
		groups = []string{}
	}
	_, err := query[struct{}](ctx, db, groupsSeenSQL, namedArgs{{"group", groups}, {"forget_ms", keepFor.Milliseconds()}, {"rows", rowsMax}})
	return err
}

// ExpireCursors deletes up to rowsMax offsets of a group that Kafka clients committed at least age
// ago, and returns how many. If the group has members, keep lists the queues that they read, whose
// offsets stay. Otherwise keep is nil, and nothing is deleted if the group had a member within the
// duration seen. ErrFenced means that nothing was deleted, because another broker now coordinates
// the group.
func (db *DB) ExpireCursors(ctx context.Context, group string, under Fence, age, seen time.Duration, keep []string, rowsMax int) (int, error) {
	n, err := only(query[int](ctx, db, offsetsExpireSQL, namedArgs{
		{"group", group},
		{"slot", under.Slot},
		{"slot_epoch", under.Epoch},
		{"age_ms", age.Milliseconds()},
		{"seen_ms", seen.Milliseconds()},
		{"keep", keep},
		{"rows", rowsMax},
	}))
	if err == nil && n < 0 {
		return 0, fmt.Errorf("expire offsets of %q: %w", group, ErrFenced)
	}
	return n, err
}
