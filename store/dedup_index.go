package store

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/store/internal/pgbinary"
)

// FindIndexedIDs returns the hashes that count in all partitions of a queue with DedupQueueWide. It maps
// the index of each to the number of its original's partition. It locks nothing, so an append still decides.
func (db *DB) FindIndexedIDs(ctx context.Context, queue int64, hashes [][16]byte) (map[int]int, error) {
	type hit struct{ Position, Number int }
	hits, err := queryRows(ctx, db, idsIndexedSQL, Args{{"queue", queue}, {"hashes", pgbinary.UUIDArray(hashes)}}, pgx.RowToStructByPos[hit])
	numbers := make(map[int]int, len(hits))
	for _, h := range hits {
		numbers[h.Position-1] = h.Number
	}
	return numbers, err
}

// IndexCursor is the progress of ExpireIndexedIDs. The zero value starts with the oldest ids of the
// first queue. An id that was locked when the cursor passed it is found only by a new cursor.
type IndexCursor struct {
	after int64               // the last queue visited in this pass
	more  bool                // this pass has left ids in some queue
	from  map[int64]time.Time // by queue
}

// ExpireIndexedIDs deletes up to rowsMax ids of queues with DedupQueueWide. They are older than their window
// and than keepSeconds, or their queue is deleted. Queues take turns. It reports whether to call it again.
func (db *DB) ExpireIndexedIDs(ctx context.Context, c *IndexCursor, keepSeconds, rowsMax int) (more bool, err error) {
	type visit struct {
		Queue int64
		More  bool
		Upto  *time.Time
	}
	queues, from := make([]int64, 0, len(c.from)), make([]time.Time, 0, len(c.from))
	for queue, at := range c.from {
		queues, from = append(queues, queue), append(from, at)
	}
	visits, err := queryRows(ctx, db, dedupExpireSQL, Args{
		{"after", c.after}, {"queues", queues}, {"from", from}, {"keep", keepSeconds}, {"rows", rowsMax},
	}, pgx.RowToStructByPos[visit])
	if err != nil {
		return false, err
	}
	if len(visits) == 0 {
		more, c.after, c.more = c.more, 0, false
		return more, nil
	}
	if c.from == nil {
		c.from = map[int64]time.Time{}
	}
	for _, v := range visits {
		c.after, c.more = v.Queue, c.more || v.More
		if v.Upto != nil {
			c.from[v.Queue] = *v.Upto
		}
	}
	return true, nil
}
