package store

import (
	"context"
)

// EnsureFirstPartition creates the named partition if the queue has no partitions.
// Unlike EnsurePartition, it never recreates a queue that was deleted.
func (db *DB) EnsureFirstPartition(ctx context.Context, queueID int64, name string) error {
	_, err := Query[bool](ctx, db, partitionFirstSQL, Args{{"queue", queueID}, {"name", name}})
	return err
}
