package store

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// BlockCount is a row of LagSummaries for blocks, with the totals of SpanUsage.
type BlockCount struct {
	LagSummary
	OffsetSum                                   float64 // if Group is set
	Appended, AppendedBytes, SizeBytes, Deleted int64   // if it is nil
}

// SaveBlockCounts stores the result of a visit of TaskCount. It must have a row with a nil Group.
func (db *DB) SaveBlockCounts(ctx context.Context, b Block, counts []BlockCount) error {
	_, err := query[struct{}](ctx, db, blockCountsSaveSQL, namedArgs{{"queue", b.Queue}, {"block", b.From / BlockSize}, {"version", b.version}, {"counts", counts}})
	return err
}

// BlockCounts returns the stored counts of a queue's partitions from BlocksFrom to below end, which is at
// most the given number. Blocks with the same groups are added up, and share a value of Span.
func (db *DB) BlockCounts(ctx context.Context, queue int64, below int) (counts []BlockCount, end int, err error) {
	block := BlocksFrom / BlockSize
	counts, err = queryRows(ctx, db, blockCountsSumSQL, namedArgs{
		{"queue", queue}, {"below", below / BlockSize},
	}, func(row pgx.CollectableRow) (c BlockCount, err error) {
		columns := append([]any{&block}, c.columns()...)
		err = row.Scan(append(columns, &c.OffsetSum, &c.Appended, &c.AppendedBytes, &c.SizeBytes, &c.Deleted)...)
		return c, err
	})
	return counts, block * BlockSize, err
}

// LaggingBlocks returns up to limit blocks in which the groups had their oldest due messages at the last count.
func (db *DB) LaggingBlocks(ctx context.Context, queue int64, groups []string, limit int) ([]Span, error) {
	return queryRows(ctx, db, blocksLaggingSQL, namedArgs{{"queue", queue}, {"groups", groups}, {"limit", limit}}, func(row pgx.CollectableRow) (_ Span, err error) {
		var n int
		err = row.Scan(&n)
		return Span{Queue: queue, From: n * BlockSize, To: (n + 1) * BlockSize}, err
	})
}

// GroupBacklog is what a group's checkpoint says about its lag in a queue.
type GroupBacklog struct {
	Group string
	Kind  GroupKind
	// Numbers includes every partition in which the group has lag. It is nil if the group has no valid
	// checkpoint, or there are too many.
	Numbers []int32
}

// GroupBacklogs returns a row for each subscription to a queue, with up to limit partitions.
func (db *DB) GroupBacklogs(ctx context.Context, queue int64, limit int) ([]GroupBacklog, error) {
	return queryRows(ctx, db, unfinishedNumbersSQL, namedArgs{{"queue", queue}, {"limit", limit}}, pgx.RowToStructByPos[GroupBacklog])
}

// SubscribedGroups is GroupBacklogs for many queues, without Numbers. The result is by queue.
func (db *DB) SubscribedGroups(ctx context.Context, queues []int64) (map[int64][]GroupBacklog, error) {
	groups := map[int64][]GroupBacklog{}
	_, err := queryRows(ctx, db, subscribedGroupsSQL, namedArgs{{"queues", queues}}, func(row pgx.CollectableRow) (struct{}, error) {
		var queue int64
		var g GroupBacklog
		err := row.Scan(&queue, &g.Group, &g.Kind)
		groups[queue] = append(groups[queue], g)
		return struct{}{}, err
	})
	return groups, err
}
