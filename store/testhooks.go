package store

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"
)

// Only tests call the methods in this file.

var (
	retentionDueSQL      = statement("retention_due")
	logStartRaiseSQL     = statement("log_start_raise")
	featureLevelRaiseSQL = statement("feature_level_raise")
)

// RetentionDue is CheckRetention for up to partitionsMax partitions with ids above after.
func (db *DB) RetentionDue(ctx context.Context, after int64, partitionsMax, segmentsMax, keepSeconds int) ([]DueRow, error) {
	return readRows(ctx, db, db.admin, "find expired data", func(row pgx.CollectableRow) (d DueRow, err error) {
		var start *int64
		var old *bool
		err = row.Scan(&d.Partition, &start, &old)
		d.LogStart, d.Sidecar = orMinus1(start), old != nil && *old
		return d, err
	}, retentionDueSQL, after, partitionsMax, segmentsMax, keepSeconds)
}

// RaiseLogStart raises the log start offset to start as retention does, but never beyond the log's end. It never
// lowers it. It returns the resulting log start, or ErrNotFound.
func (db *DB) RaiseLogStart(ctx context.Context, partition, start int64) (int64, error) {
	at, err := only(writeRows(ctx, db, db.admin, "raise log start", pgx.RowTo[*int64], logStartRaiseSQL, partition, start))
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
	_, err := writeRows(ctx, db, db.admin, "raise feature level", noColumns, featureLevelRaiseSQL, level, outdatedBrokerGrace.Milliseconds())
	if err != nil && !errors.Is(err, ErrOlderBroker) {
		return false, err
	}
	current, err := db.refreshVersions(ctx, db.admin)
	return current >= level, err
}
