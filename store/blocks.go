package store

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
)

// Background work visits the first partitions of all queues in turn. It visits the others in blocks of
// consecutive numbers, and only when a task is due there. The SQL has the same numbers.
const (
	BlocksFrom = 1000 // the first partition number that belongs to a block
	BlockSize  = 250  // block b starts at partition number b * BlockSize
)

// PassCursor is the progress of a pass over the first partitions of all queues. The zero value starts one.
type PassCursor struct {
	queue  int64
	number int
}

// FirstPartitions returns the ids of the next limit partitions with numbers below BlocksFrom. With shared,
// it skips the queues that have neither share groups nor unordered groups. next is zero after the last.
func (db *DB) FirstPartitions(ctx context.Context, from PassCursor, limit int, shared bool) (ids []int64, next PassCursor, err error) {
	sql := firstPartitionsSQL
	if shared {
		sql = firstSharedPartitionsSQL
	}
	ids, err = queryRows(ctx, db, sql, namedArgs{
		{"queue", from.queue}, {"number", from.number}, {"limit", limit},
	}, func(row pgx.CollectableRow) (id int64, err error) {
		err = row.Scan(&next.queue, &next.number, &id)
		next.number++
		return id, err
	})
	switch {
	case err != nil:
		return nil, from, err
	case len(ids) < limit:
		return ids, PassCursor{}, nil
	}
	return ids, next, nil
}

// BlockTask is a kind of background work. Its values are stored.
type BlockTask string

// The values of BlockTask.
const (
	TaskRetention BlockTask = "retention"
	TaskMerge     BlockTask = "merge"
	TaskShare     BlockTask = "share"
	TaskCount     BlockTask = "count"
)

// Block is one visit of a task to a block.
type Block struct {
	Span
	Partitions []int64       // the ids in the span, ascending
	Changes    int           // those written or consumed since the last visit
	Quiet      time.Duration // the time since the last such change

	task    BlockTask
	version int64
}

// BlockQueues lists the queues that have blocks.
func (db *DB) BlockQueues(ctx context.Context) ([]int64, error) {
	return query[int64](ctx, db, blockQueuesSQL, nil)
}

// AdvanceBlocks reads about limit entries of a queue's feed, and makes the tasks due where something has
// changed. It reports whether there are more entries.
func (db *DB) AdvanceBlocks(ctx context.Context, queue int64, tasks []BlockTask, limit int) (more bool, err error) {
	return only(query[bool](ctx, db, blocksAdvanceSQL, namedArgs{{"queue", queue}, {"tasks", tasks}, {"limit", limit}}))
}

// MarkBlocks makes the tasks due in blocks of a queue. changes has the number of changed partitions, by block.
func (db *DB) MarkBlocks(ctx context.Context, queue int64, tasks []BlockTask, changes map[int]int) error {
	var blocks, counts []int32
	for block, n := range changes {
		blocks, counts = append(blocks, int32(block)), append(counts, int32(min(n, BlockSize)))
	}
	_, err := query[struct{}](ctx, db, blocksMarkSQL, namedArgs{{"queue", queue}, {"tasks", tasks}, {"blocks", blocks}, {"changes", counts}})
	return err
}

// BlocksDue returns the database's time, and those of the queues in which the task is due at that time.
func (db *DB) BlocksDue(ctx context.Context, queues []int64, task BlockTask) (now time.Time, due []int64, err error) {
	due, err = only(queryRows(ctx, db, blocksDueSQL, namedArgs{{"queues", queues}, {"task", task}}, func(row pgx.CollectableRow) (ids []int64, err error) {
		err = row.Scan(&now, &ids)
		return ids, err
	}))
	return now, due, err
}

// TakeBlock starts a visit to the block of a queue in which the task has been due longest, among those
// with changes if changedFirst is set and there are any. It returns ErrNotFound unless one was due at the given
// time. Without FinishBlock, it is due again after retry.
func (db *DB) TakeBlock(ctx context.Context, queue int64, task BlockTask, dueAt time.Time, retry time.Duration, changedFirst bool) (Block, error) {
	return only(queryRows(ctx, db, blockTakeSQL, namedArgs{
		{"queue", queue}, {"task", task}, {"due_at", dueAt}, {"retry", retry}, {"changed_first", changedFirst},
	}, func(row pgx.CollectableRow) (b Block, err error) {
		var n int
		err = row.Scan(&n, &b.version, &b.Changes, &b.Quiet, &b.Partitions)
		b.Span, b.task = Span{Queue: queue, From: n * BlockSize, To: (n + 1) * BlockSize}, task
		return b, err
	}))
}

// FinishBlock ends a visit. The task is next due after in, or with nil only after a change. A change
// during the visit keeps it due.
func (db *DB) FinishBlock(ctx context.Context, b Block, in *time.Duration) error {
	_, err := query[struct{}](ctx, db, blockFinishSQL, namedArgs{
		{"queue", b.Queue}, {"task", b.task}, {"block", b.From / BlockSize}, {"version", b.version}, {"retry", in},
	})
	return err
}
