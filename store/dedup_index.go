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
	hits, err := queryRows(ctx, db, idsIndexedSQL, namedArgs{{"queue", queue}, {"hashes", pgbinary.UUIDArray(hashes)}}, pgx.RowToStructByPos[hit])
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
	visits, err := queryRows(ctx, db, dedupExpireSQL, namedArgs{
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

// StoredIDs is the result of FindStoredIDs.
type StoredIDs struct {
	Positions []int32 // of the stored ids among the hashes of all searches, from 1
	Grown     bool    // partitions were added within the window
}

// FindStoredIDs reports which ids an append to a queue's partitions would find, given a dedup
// window in seconds. It locks nothing, so the append still decides. It uses the fields Partition,
// Hashes, UIDs, Epoch, Verified and AsOf of each search. A deleted queue has no ids.
func (db *DB) FindStoredIDs(ctx context.Context, queue int64, window int, searches []Segment) (StoredIDs, error) {
	for epoch := db.Incarnation().Epoch; ; {
		c := newAppendColumns(searches)
		var first, last []int32
		for i := range searches {
			first = append(first, int32(len(c.hashes)+1))
			c.addSegment(&searches[i], int32(i+1), searches[i].Epoch == epoch)
			last = append(last, int32(len(c.hashes)))
		}
		rows, actual, err := queryWithEpoch(ctx, db, idsStoredSQL, namedArgs{
			{"queue", queue},
			{"window", window},
			{"partition", partitionIDs(searches)},
			{"verified", c.verified},
			{"first", first},
			{"last", last},
			{"hashes", c.hashes},
			{"uid_segment", c.uidSegment},
			{"uid_index", c.uidIndex},
			{"uid_hi", c.uidHi},
			{"uid_lo", c.uidLo},
			{"as_of", c.asOf},
		}, pgx.RowToStructByPos[StoredIDs])
		if err != nil || len(rows) == 0 {
			return StoredIDs{}, err
		}
		if actual == epoch {
			return rows[0], nil
		}
		epoch = actual
	}
}

// IDRow is the result of FindID for one partition.
type IDRow struct {
	Partition int64
	Number    int
	Name      string
	LogStart  int64
	IndexFrom int64      // the ids of lower offsets were purged, or are those of a mirror
	Offset    int64      // -1 if the id was not found
	StoredAt  *time.Time // nil if the id was not found
	Until     *time.Time // nil unless the id is deduplicated now
	Open      bool       // its Kafka transaction has yet to commit or abort
	Copies    int        // occurrences in the partition's index
}

// FindID searches for an id in a span of partitions. uid is set if the id has the form of a
// generated one. Partitions that cannot contain the id are omitted.
func (db *DB) FindID(ctx context.Context, span Span, hash [16]byte, uid *UID) ([]IDRow, error) {
	return db.FindIDCopies(ctx, span, hash, uid, 1)
}

// FindIDCopies is FindID with up to copies rows for each partition, in any order. FindID's row is one of them.
func (db *DB) FindIDCopies(ctx context.Context, span Span, hash [16]byte, uid *UID, copies int) ([]IDRow, error) {
	hi, lo := []int64{}, []int64{}
	if uid != nil {
		hi, lo = append(hi, uid.Hi), append(lo, uid.Lo)
	}
	return queryRows(ctx, db, idFindSQL, namedArgs{
		{"queue", span.Queue}, {"from", span.From}, {"to", span.To}, {"hash", hash}, {"uid_hi", hi}, {"uid_lo", lo}, {"copies", copies},
	}, pgx.RowToStructByPos[IDRow])
}
