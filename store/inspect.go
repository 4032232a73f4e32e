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
	rows, err := queryRows(ctx, db, sizeListSQL, Args{{"partitions", partitions}}, func(row pgx.CollectableRow) (s sized, err error) {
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
	return queryRows(ctx, db, producerListSQL, Args{
		{"partition", partition}, {"seconds", seconds}, {"limit", max},
	}, func(row pgx.CollectableRow) (r ProducerRow, err error) {
		err = row.Scan(&r.ID, &r.Epoch, &r.LastSequence, &r.UpdatedAt, &r.TxnOpen, &r.TxnStartOffset)
		return r, err
	})
}
