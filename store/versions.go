package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"queenmq/store/internal/connpool"
)

var (
	versionsReadSQL        = statement("versions_read")
	featureLevelDeclareSQL = statement("feature_level_declare")
	otherBuildsSQL         = statement("functions_of_other_builds")
	featureLevelRaiseSQL   = statement("feature_level_raise")
)

// FeatureLevel numbers the stored formats. A broker writes a format only when the
// cluster has reached its level. Up to level 3, it rises by itself once all live brokers
// support it. It never falls. PostgreSQL then refuses the heartbeats, registration
// and log writes of a broker that supports less.
//
// To add a level:
//  1. Name it with a constant, and raise newestFeatureLevel.
//  2. In a migration, replace the refuse_outdated_broker triggers that have a
//     condition, so that it has the new number.
//  3. Call [DB.FeatureEnabled] before writing the new format. Always read both formats.
//  4. If segments change, give their header a new version, so that an outdated broker
//     cannot serve them.
type FeatureLevel int32

// FeatureTransactions allows Kafka transactions and version 2 of the segment header.
const FeatureTransactions FeatureLevel = 1

// FeatureObjects allows merged segments, object references and version 3 of the segment header.
const FeatureObjects FeatureLevel = 2

// FeatureShareGroups allows share groups and unordered groups.
const FeatureShareGroups FeatureLevel = 3

// FeatureJobQueues allows the table share_retries, replays to one group, mirrors, and the queue
// options that an older broker would ignore. The cluster reaches it only when one of these
// is first used, so that an upgrade can be undone as long as nothing needs it.
const FeatureJobQueues FeatureLevel = 4

// FeatureLargeQueues allows an HTTP queue with 1,000 partitions to get more without a change to its row
// or to the catalog version. It also allows ids in Kafka transactions, and the queue options that are newer
// than FeatureJobQueues. The cluster reaches it when one of these is first used.
const FeatureLargeQueues FeatureLevel = 5

// FeatureKeyOrder allows groups that keep order by key, and held jobs. The cluster reaches it when one of
// these is first asked for.
const FeatureKeyOrder FeatureLevel = 6

// FeatureWorkerGroups allows the queue option workerGroups. An older broker's retention would ignore it, and
// delete jobs that the workers have not run. The cluster reaches it when the option is first set.
const FeatureWorkerGroups FeatureLevel = 7

// newestFeatureLevel is the highest level this binary supports.
const newestFeatureLevel = FeatureWorkerGroups

// outdatedBrokerGrace is how long a silent broker still holds the feature level back.
const outdatedBrokerGrace = time.Minute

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

// readVersions returns zero versions for a schema that is empty, or older than the
// columns it reads.
func readVersions(ctx context.Context, conn *pgx.Conn) (v versions, err error) {
	rows, err := conn.Query(ctx, versionsReadSQL)
	if err == nil {
		v, err = pgx.CollectOneRow(rows, scanVersions)
	}
	var pe *pgconn.PgError
	if errors.As(err, &pe) && (pe.Code == "42P01" || pe.Code == "42703") {
		return versions{}, nil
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

// automaticLevel is the level that the cluster reaches without a request.
func (c Config) automaticLevel() FeatureLevel {
	if c.extraLevels != 0 {
		return c.supportedLevel()
	}
	return FeatureShareGroups
}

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
	if _, err := conn.Exec(ctx, featureLevelDeclareSQL, db.cfg.supportedLevel()); err != nil {
		return fmt.Errorf("declare feature level: %w", err)
	}
	return nil
}

// refreshVersions rereads the feature level. If this binary has become too old it drops
// all connections, and checkVersions refuses new ones.
func (db *DB) refreshVersions(ctx context.Context, lane *connpool.Lane) (FeatureLevel, error) {
	before := db.FeatureLevel()
	v, err := only(readRows(ctx, db, lane, "read schema version", scanVersions, versionsReadSQL))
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

// SyncVersions raises the feature level as far as all live brokers allow. If the schema
// has become too new for this binary it returns ErrNewerSchema, and every later call on
// db fails with ErrUnavailable. A registered broker calls it with each heartbeat.
func (db *DB) SyncVersions(ctx context.Context) error {
	level, err := db.refreshVersions(ctx, db.heartbeat)
	if err == nil && level < db.cfg.automaticLevel() {
		_, err = db.raiseLevel(ctx, db.heartbeat, level, db.cfg.automaticLevel())
	}
	return err
}

// RaiseFeatureLevel raises the feature level to the given one if all live brokers support it, and
// reports whether its formats may be written.
func (db *DB) RaiseFeatureLevel(ctx context.Context, level FeatureLevel) (bool, error) {
	if enabled, err := db.FeatureEnabled(ctx, level); enabled || err != nil {
		return enabled, err
	}
	raised, err := db.raiseLevel(ctx, db.admin, db.FeatureLevel(), min(level, db.cfg.supportedLevel()))
	return raised >= level, err
}

func (db *DB) raiseLevel(ctx context.Context, lane *connpool.Lane, from, to FeatureLevel) (FeatureLevel, error) {
	raised, err := only(pollRows(ctx, db, lane, "raise feature level", pgx.RowTo[FeatureLevel], featureLevelRaiseSQL, to, outdatedBrokerGrace.Milliseconds()))
	if err == nil {
		db.noteRaise(ctx, lane, from, raised)
	}
	return raised, err
}

// noteRaise caches the level after an attempt to raise it. It logs a raise, unless only this build
// has used the schema. Such a cluster has no older brokers.
func (db *DB) noteRaise(ctx context.Context, lane *connpool.Lane, from, to FeatureLevel) {
	if to <= from {
		return
	}
	db.cacheLevel(from, to)
	upgraded, err := only(readRows(ctx, db, lane, "find other builds", pgx.RowTo[bool], otherBuildsSQL, fileNames(shippedFunctions())))
	if upgraded || err != nil {
		db.cfg.Log.Info("feature level raised; older brokers can no longer join", "from", from, "to", to)
	}
}

// FeatureLevel returns the cluster's feature level as last read.
func (db *DB) FeatureLevel() FeatureLevel { return FeatureLevel(db.featureLevel.Load()) }

// FeatureEnabled reports whether the formats of a level may be written. It asks
// PostgreSQL before it says no, because another broker may just have raised the level.
func (db *DB) FeatureEnabled(ctx context.Context, level FeatureLevel) (bool, error) {
	if db.FeatureLevel() >= level {
		return true, nil
	}
	current, err := db.refreshVersions(ctx, db.admin)
	return current >= level, err
}
