package store

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
)

// Sizes returns the retained bytes of each partition, in order. A missing partition has size 0.
func (db *DB) Sizes(ctx context.Context, partitions []int64) ([]int64, error) {
	type sized struct {
		i    int
		size int64
	}
	rows, err := queryRows(ctx, db, sizeListSQL, namedArgs{{"partitions", partitions}}, func(row pgx.CollectableRow) (s sized, err error) {
		err = row.Scan(&s.i, &s.size)
		return s, err
	})
	sizes := make([]int64, len(partitions))
	for _, r := range rows {
		sizes[r.i-1] = r.size
	}
	return sizes, err
}

// ProducerRow is an idempotent producer's state in a partition.
type ProducerRow struct {
	ID             int64
	Epoch          int32
	LastSequence   int32
	UpdatedAt      time.Time // when its last batch was stored
	TxnOpen        bool      // it has records of an open transaction in the partition
	TxnStartOffset int64     // the offset of the first such record, or -1
}

// Producers lists up to max idempotent producers that wrote to a partition within the given number
// of seconds, ordered by id.
func (db *DB) Producers(ctx context.Context, partition int64, seconds, max int) ([]ProducerRow, error) {
	return queryRows(ctx, db, producerListSQL, namedArgs{
		{"partition", partition}, {"seconds", seconds}, {"limit", max},
	}, func(row pgx.CollectableRow) (r ProducerRow, err error) {
		err = row.Scan(&r.ID, &r.Epoch, &r.LastSequence, &r.UpdatedAt, &r.TxnOpen, &r.TxnStartOffset)
		return r, err
	})
}

// SpanUsage holds the totals of a span's partitions.
type SpanUsage struct {
	Appended      int64              // messages ever written
	AppendedBytes int64              // bytes ever written, as served
	SizeBytes     int64              // bytes retained, as served
	DeadLetters   int64              // of the whole queue, in the span that starts at partition 0
	OffsetSums    map[string]float64 // sum of the committed offsets, by group
	Deleted       int64              // the part of Appended that was in deleted partitions, which OffsetSums omits

	partitions []int64
}

// Usage returns the totals of each span, in order.
func (db *DB) Usage(ctx context.Context, spans []Span) ([]SpanUsage, error) {
	queues, from, to := spanArrays(spans)
	rows, err := queryRows(ctx, db, spanUsageSQL, namedArgs{{"queues", queues}, {"from", from}, {"to", to}}, func(row pgx.CollectableRow) (u SpanUsage, err error) {
		err = row.Scan(&u.partitions, &u.Appended, &u.AppendedBytes, &u.Deleted, &u.DeadLetters, &u.OffsetSums)
		return u, err
	})
	if err != nil {
		return nil, err
	}
	var partitions []int64
	for _, r := range rows {
		partitions = append(partitions, r.partitions...)
	}
	sizes, err := db.Sizes(ctx, partitions)
	if err != nil {
		return nil, err
	}
	for i := range rows {
		for range rows[i].partitions {
			rows[i].SizeBytes += sizes[0]
			sizes = sizes[1:]
		}
	}
	return rows, nil
}
