package store

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
)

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
	return queryRows(ctx, db, partitionChangesSQL, Args{
		{"queue", queue}, {"since", since}, {"from", from}, {"limit", limit},
	}, func(row pgx.CollectableRow) (p ChangedPartition, err error) {
		err = row.Scan(&p.ID, &p.Number, &p.Name, &p.LogStart, &p.LastOffset, &p.LastWriteAt)
		return p, err
	})
}
