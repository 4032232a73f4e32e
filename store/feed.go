package store

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
)

// FeedPosition is a reader's position in a queue's feed of written partitions. The zero value stands
// for the current end, and so does a position from another database epoch.
type FeedPosition struct {
	snapshot string // a pg_snapshot; the entries that are visible in it have been read
	epoch    int32
}

// in returns the snapshot if it belongs to the epoch, and otherwise "".
func (p FeedPosition) in(epoch int32) string {
	if p.epoch != epoch {
		return ""
	}
	return p.snapshot
}

// FeedPage is a part of a queue's feed.
type FeedPage struct {
	Written []WrittenPartition
	Next    FeedPosition
	More    bool // the page is full
}

// WrittenPartition is a partition of the feed, with its current watermarks.
type WrittenPartition struct {
	PartitionRow
	Txn TxnMarks
}

// ReadFeed returns, for each queue, the partitions that any broker wrote after its position. It reads
// about limit entries per queue. Within a database epoch, successive pages miss no write, however
// the commits are ordered.
func (db *DB) ReadFeed(ctx context.Context, queues []int64, from []FeedPosition, limit int) ([]FeedPage, error) {
	pages, known := make([]FeedPage, len(queues)), db.Incarnation().Epoch
	snapshots := column(from, func(p *FeedPosition) string { return p.in(known) })
	for i, snapshot := range snapshots {
		pages[i].Next = FeedPosition{snapshot, known}
	}
	scan := func(row pgx.CollectableRow) (none struct{}, err error) {
		var i int
		var more bool
		var next pgtype.Text
		var p nullablePartition
		var open, abort *int64
		if err := row.Scan(&i, &next, &more, &p.id, &p.number, &p.name, &p.logStart, &p.next, &open, &abort); err != nil {
			return none, err
		}
		page := &pages[i-1]
		if next.Valid {
			page.Next.snapshot, page.More = next.String, more
		} else {
			page.Written = append(page.Written, WrittenPartition{p.row(queues[i-1]), txnMarks(orMinus1(open), orMinus1(abort))})
		}
		return none, nil
	}
	_, epoch, err := queryWithEpoch(ctx, db, feedReadSQL, namedArgs{{"queues", queues}, {"snapshots", snapshots}, {"limit", limit}}, scan)
	if err != nil {
		return nil, err
	}
	for _, page := range pages {
		for i := range page.Written {
			page.Written[i].Incarnation = epoch
		}
	}
	return pages, nil
}

// nullablePartition scans the columns of a PartitionRow in a result that also has rows without one.
type nullablePartition struct {
	id, number, logStart, next pgtype.Int8
	name                       pgtype.Text
}

func (p *nullablePartition) row(queue int64) PartitionRow {
	return PartitionRow{
		ID: p.id.Int64, QueueID: queue, Number: int(p.number.Int64), Name: p.name.String, LogStart: p.logStart.Int64, NextOffset: p.next.Int64,
	}
}

// ChangedPartition is a partition with the offset and time of its latest write.
type ChangedPartition struct {
	ID          int64
	Number      int
	Name        string
	LogStart    int64
	LastOffset  int64      // -1 if it was never written to
	LastWriteAt *time.Time // by the database's clock; nil if it was never written to
}

// ChangedPartitions returns up to limit partitions of a queue that were written to at or after
// since, in order of number and starting at from. A nil since matches all partitions.
func (db *DB) ChangedPartitions(ctx context.Context, queue int64, since *time.Time, from, limit int) ([]ChangedPartition, error) {
	return queryRows(ctx, db, partitionChangesSQL, namedArgs{
		{"queue", queue}, {"since", since}, {"from", from}, {"limit", limit},
	}, func(row pgx.CollectableRow) (p ChangedPartition, err error) {
		err = row.Scan(&p.ID, &p.Number, &p.Name, &p.LogStart, &p.LastOffset, &p.LastWriteAt)
		return p, err
	})
}

// NewestWrites has the numbers of partitions, and the offsets at which their newest writes start and end.
type NewestWrites struct {
	Position, Starts, Ends []int64
	Numbers                []int
	More                   bool // a limit may have left partitions out
}

// NewestWrites returns up to limit partitions of a queue that were written last. It reads at most entries of the feed's entries,
// and with a position only those after it.
func (db *DB) NewestWrites(ctx context.Context, queue int64, position []int64, entries, limit int) (NewestWrites, error) {
	return only(query[NewestWrites](ctx, db, feedNewestSQL, namedArgs{{"queue", queue}, {"position", position}, {"entries", entries}, {"limit", limit}}))
}
