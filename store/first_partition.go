package store

import (
	"context"

	"github.com/jackc/pgx/v5"
)

var partitionFirstSQL = statement("partition_first")

// EnsureFirstPartition creates the named partition if the queue has no partitions.
// Unlike EnsurePartition, it never recreates a queue that was deleted.
func (db *DB) EnsureFirstPartition(ctx context.Context, queueID int64, name string) error {
	_, err := writeRows(ctx, db, db.admin, "create first partition", pgx.RowTo[bool], partitionFirstSQL, queueID, name)
	return err
}
