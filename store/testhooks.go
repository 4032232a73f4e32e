package store

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"
)

// Only tests call the methods in this file.

// RetentionDue is CheckRetention for up to partitionsMax partitions with ids above after.
func (db *DB) RetentionDue(ctx context.Context, after int64, partitionsMax, segmentsMax, keepSeconds int) ([]DueRow, error) {
	return queryRows(ctx, db, retentionDueSQL, Args{
		{"after", after}, {"partitions_max", partitionsMax}, {"segments_max", segmentsMax}, {"keep_seconds", keepSeconds},
	}, func(row pgx.CollectableRow) (d DueRow, err error) {
		var start *int64
		var old *bool
		err = row.Scan(&d.Partition, &start, &old)
		d.LogStart, d.Sidecar = orMinus1(start), old != nil && *old
		return d, err
	})
}

// RaiseLogStart raises the log start offset to start as retention does, but never beyond the log's end. It never
// lowers it. It returns the resulting log start, or ErrNotFound.
func (db *DB) RaiseLogStart(ctx context.Context, partition, start int64) (int64, error) {
	at, err := only(Query[*int64](ctx, db, logStartRaiseSQL, Args{{"partition", partition}, {"start", start}}))
	if err == nil && at == nil {
		err = ErrNotFound
	}
	return orMinus1(at), err
}

// CheckpointsDue is CheckpointsDueFor for all groups.
func (db *DB) CheckpointsDue(ctx context.Context, partitionsMin int) ([]Checkpoint, error) {
	return db.checkpointsDue(ctx, partitionsMin, nil, nil)
}

// RaiseFeatureLevel raises the feature level as the first write in a new format does. It reports whether the cluster has the level now.
func (db *DB) RaiseFeatureLevel(ctx context.Context, level FeatureLevel) (bool, error) {
	if level > db.cfg.supportedLevel() {
		return false, nil
	}
	_, err := Query[struct{}](ctx, db, featureLevelRaiseSQL, Args{{"level", level}, {"silent_ms", outdatedBrokerGrace.Milliseconds()}})
	if err != nil && !errors.Is(err, ErrOlderBroker) {
		return false, err
	}
	current, err := db.refreshVersions(ctx)
	return current >= level, err
}
