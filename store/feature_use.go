package store

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"queenmq/store/internal/connpool"
)

var (
	featureLevelRaiseSQL = statement("feature_level_raise")
)

// ErrOlderBroker means that a write needs a feature level that a running broker does not support.
// Nothing was written.
var ErrOlderBroker = errors.New("an older broker holds the feature level back")

// isOlderBrokerError reports an error from feature_level_use.
func isOlderBrokerError(err error) bool {
	pe, ok := errors.AsType[*pgconn.PgError](err)
	return ok && pe.Code == "QF001"
}

// RaiseFeatureLevel raises the feature level to the given one if all live brokers support it, and
// reports whether its formats may be written.
func (db *DB) RaiseFeatureLevel(ctx context.Context, level FeatureLevel) (bool, error) {
	if level > db.cfg.supportedLevel() {
		return false, nil
	}
	_, err := writeAtLevel(ctx, db, db.admin, level, "raise feature level", noColumns, featureLevelRaiseSQL)
	if errors.Is(err, ErrOlderBroker) {
		return false, nil
	}
	return err == nil, err
}

// writeAtLevel is writeRows for a statement that raises the feature level if it takes effect, so that
// a refusal leaves the level alone. Its last two parameters are those of feature_level_use. The level
// is null if the cluster has it already.
func writeAtLevel[T any](ctx context.Context, db *DB, lane *connpool.Lane, level FeatureLevel, verb string, scan pgx.RowToFunc[T], sql string, args ...any) ([]T, error) {
	enabled, err := db.FeatureEnabled(ctx, level)
	if err != nil {
		return nil, err
	}
	if enabled {
		return writeRows(ctx, db, lane, verb, scan, sql, append(args, nil, nil)...)
	}
	from := db.FeatureLevel()
	rows, err := writeRows(ctx, db, lane, verb, scan, sql, append(args, level, outdatedBrokerGrace.Milliseconds())...)
	if err != nil {
		return nil, err
	}
	if raised, err := db.refreshVersions(ctx, lane); err == nil && raised > from { // after an error, the next heartbeat reads it
		db.cfg.Log.Info("feature level raised; older brokers can no longer join", "from", from, "to", raised)
	}
	return rows, nil
}
