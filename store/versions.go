package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// FeatureLevel numbers the stored formats. A broker writes a format only when the cluster has reached its
// level. The migration raises it to that of the previous release, and a later level is reached when one of its
// features is first used. It never falls. PostgreSQL refuses the heartbeats, registration and log writes of a
// broker that supports less. docs/contributing/recipes.md says how to add a level.
type FeatureLevel int32

// featureOrderedReplays is the level of release 0.8.0, which every cluster has. It added replays to ordered groups, and
// the limits on rates and partitions.
const featureOrderedReplays FeatureLevel = 8

// newestFeatureLevel is the highest level this binary supports.
const newestFeatureLevel = featureOrderedReplays

// versions is the stored state that decides which binaries may use a schema.
type versions struct {
	schema    int // the number of migrations applied
	minSchema int // the number of migrations a binary must know
	level     FeatureLevel
}

func scanVersions(row pgx.CollectableRow) (v versions, err error) {
	err = row.Scan(&v.schema, &v.minSchema, &v.level)
	return v, err
}

// readVersions returns zero versions for a schema that has no tables, or older than the
// columns it reads. It returns errEmptySchema if the tables lack their rows.
func readVersions(ctx context.Context, conn *pgx.Conn) (v versions, err error) {
	rows, err := conn.Query(ctx, versionsReadSQL.text)
	if err == nil {
		v, err = pgx.CollectOneRow(rows, scanVersions)
	}
	var pe *pgconn.PgError
	if errors.As(err, &pe) && (pe.Code == "42P01" || pe.Code == "42703") {
		return versions{}, nil
	}
	if errors.Is(err, pgx.ErrNoRows) {
		return v, errEmptySchema
	}
	if err != nil {
		return v, fmt.Errorf("read schema version: %w", err)
	}
	return v, nil
}

// admit returns ErrNewerSchema if a binary with the known number of migrations is too old.
func (v versions) admit(cfg Config, known int) error {
	if v.minSchema > known {
		return fmt.Errorf("%w: schema %q is at version %d and needs a binary that knows version %d, but this one knows %d: upgrade this broker",
			ErrNewerSchema, cfg.Schema, v.schema, v.minSchema, known)
	}
	if v.level > cfg.supportedLevel() {
		return fmt.Errorf("%w: schema %q is at feature level %d, but this binary supports %d: upgrade this broker",
			ErrNewerSchema, cfg.Schema, v.level, cfg.supportedLevel())
	}
	return nil
}

// supportedLevel is the highest feature level this broker supports.
func (c Config) supportedLevel() FeatureLevel { return newestFeatureLevel + c.extraLevels }

// countMigrations returns the schema version that a set of migrations produces.
func countMigrations(files fs.FS) int {
	names, err := fs.Glob(files, "schema/*.sql")
	if err != nil {
		panic("BUG: " + err.Error())
	}
	return len(names)
}

// checkVersions refuses a new connection to a schema that is too old or too new.
func (db *DB) checkVersions(ctx context.Context, conn *pgx.Conn) error {
	before := db.FeatureLevel()
	v, err := readVersions(ctx, conn)
	if err != nil {
		return err
	}
	known := countMigrations(migrationFiles)
	if v.schema < known {
		return fmt.Errorf("%w: schema %q is not at version %d yet; run queen migrate", ErrNotMigrated, db.cfg.Schema, known)
	}
	if err := v.admit(db.cfg, known); err != nil {
		return err
	}
	db.cacheLevel(before, v.level)
	if _, err := conn.Exec(ctx, featureLevelDeclareSQL.text, featureLevelDeclareSQL.bind(namedArgs{{"level", db.cfg.supportedLevel()}})...); err != nil {
		return fmt.Errorf("declare feature level: %w", err)
	}
	return nil
}

// refreshVersions rereads the feature level. If this binary has become too old it drops
// all connections, and checkVersions refuses new ones.
func (db *DB) refreshVersions(ctx context.Context) (FeatureLevel, error) {
	before := db.FeatureLevel()
	v, err := only(queryRows(ctx, db, versionsReadSQL, nil, scanVersions))
	if errors.Is(err, ErrNotFound) {
		db.endEpoch(db.Incarnation().Epoch) // the next installation must not meet this one's caches
		return 0, fmt.Errorf("%w: %w", ErrUnavailable, errEmptySchema)
	}
	if err != nil {
		return 0, err
	}
	if err := v.admit(db.cfg, countMigrations(migrationFiles)); err != nil {
		db.reset()
		return 0, err
	}
	db.cacheLevel(before, v.level)
	return v.level, nil
}

// cacheLevel stores the level that a query returned. before is the cached level when the query began.
// A restored database can have a lower level, but a slow response must not undo a concurrent raise.
func (db *DB) cacheLevel(before, level FeatureLevel) {
	for !db.featureLevel.CompareAndSwap(int32(before), int32(level)) {
		before = db.FeatureLevel()
		if before >= level {
			return
		}
	}
}

// SyncVersions rereads the feature level. If the schema has become too new for this binary it returns
// ErrNewerSchema, and every later call on db fails with ErrUnavailable. A registered broker calls it with each heartbeat.
func (db *DB) SyncVersions(ctx context.Context) error {
	_, err := db.refreshVersions(ctx)
	return err
}

// FeatureLevel returns the cluster's feature level as last read.
func (db *DB) FeatureLevel() FeatureLevel { return FeatureLevel(db.featureLevel.Load()) }

// ErrOlderBroker means that a write needs a feature level that a running broker does not support.
// Nothing was written.
var ErrOlderBroker = errors.New("an older broker holds the feature level back")

// isOlderBrokerError reports an error from feature_level_use.
func isOlderBrokerError(err error) bool {
	pe, ok := errors.AsType[*pgconn.PgError](err)
	return ok && pe.Code == "QF001"
}
