package store

import (
	"context"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
)

// Deletions is the result of DeletedQueues.
type Deletions struct {
	Epoch    int32 // the database epoch; versions from different epochs cannot be compared
	Version  int64 // the current catalog version
	TopicIDs []uuid.UUID
	Swept    bool // TopicIDs is incomplete: a tombstone has already been removed
}

// DeletedQueues lists the queues deleted after a catalog version.
func (db *DB) DeletedQueues(ctx context.Context, version int64) (Deletions, error) {
	scan := func(row pgx.CollectableRow) (d Deletions, err error) {
		err = row.Scan(&d.Version, &d.Swept, &d.TopicIDs)
		return d, err
	}
	rows, epoch, err := queryWithEpoch(ctx, db, queueDeletedSQL, Args{{"version", version}}, scan)
	d, err := only(rows, err)
	d.Epoch = epoch
	return d, err
}
