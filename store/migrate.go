package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/tern/v2/migrate"

	"queenmq/store/internal/eventtrigger"
)

// versionTable is tern's. It must be qualified, because tern resets search_path before it
// updates the table.
const versionTable = "schema_version"

// Migrate creates or upgrades the schema for this binary. It applies missing migrations, installs
// missing functions, and drops those of releases that can no longer start on the schema. It refuses tables without
// any rows, as from pg_dump --schema-only; see Config.InitializeEmptySchema.
//
// Concurrent calls are safe, and an interrupted call is continued by the next.
// While another session locks a table that it must change, it retries
// until ctx ends. A newer schema is accepted unless one of its migrations or its feature level
// excludes this binary (ErrNewerSchema). While a broker that is older than the previous release is running,
// Migrate fails and changes nothing. So does a migration that would stop a logical replica, and a first installation that would
// break an application's pg_dump; see Config.AllowPublications and Config.DumpsExcludeQueen.
func Migrate(ctx context.Context, cfg Config) error {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return fmt.Errorf("migrate: %w", err)
	}
	cc, err := cfg.connConfig()
	if err != nil {
		return err
	}
	conn, err := cfg.connect(ctx, cc, true)
	if err != nil {
		return fmt.Errorf("migrate: %w", openError(err))
	}
	defer endMigrationSession(ctx, conn)
	err = applyMigrationSettings(ctx, conn, cfg)
	if err == nil {
		err = checkServer(ctx, conn, cfg)
	}
	if err == nil {
		err = checkRequiredFunctions(ctx, conn)
	}
	if err != nil {
		return fmt.Errorf("migrate: %w", lostError(err, conn.IsClosed()))
	}
	before, _ := installations(ctx, conn) // migrateOn repeats the query, and explains its error
	err = migrateOn(ctx, conn, cfg, migrationFiles, shippedFunctions())
	if slices.Contains(before, cfg.Schema) {
		// This is no error, because the features that do not need the missing objects still work.
		if damage := checkObjects(ctx, conn, cfg.Schema); errors.Is(damage, ErrSchemaDamaged) && !errors.Is(damage, ErrNotMigrated) {
			cfg.Log.ErrorContext(ctx, "objects of Queen were dropped or replaced; run queen doctor", "error", damage)
		}
	}
	if err != nil {
		// A retry is safe: each step commits atomically, and the next run skips it.
		return fmt.Errorf("migrate: %w", lostError(err, conn.IsClosed()))
	}
	// Start the first database epoch now. A backup without one would begin at epoch 1
	// again when restored, and reuse the ids that running brokers hold.
	_, err = conn.Exec(ctx, featureLevelDeclareSQL.text, featureLevelDeclareSQL.bind(namedArgs{{"level", cfg.supportedLevel()}})...) // after a crash, the epoch updates the table brokers
	if err == nil {
		_, err = conn.Exec(ctx, epochObserveSQL.text, epochObserveSQL.bind(namedArgs{{"floor", 0}})...)
	}
	if err != nil {
		return fmt.Errorf("migrate: start the database epoch: %w", lostError(err, conn.IsClosed()))
	}
	// The schema may be forgotten or mistyped. This is no error: installations may share a database.
	if len(before) > 0 && !slices.Contains(before, cfg.Schema) {
		cfg.Log.WarnContext(ctx, "created a new, empty installation; to use an existing one, set --database-schema",
			"schema", cfg.Schema, "existing", before)
	}
	return nil
}

// migrateOn runs the migration on an open connection, with the given files.
func migrateOn(ctx context.Context, conn *pgx.Conn, cfg Config, migrations fs.FS, functions []sqlFile) error {
	return withMigrationLock(ctx, conn, cfg, func() error {
		if err := setLockTimeout(ctx, conn, tableLockTimeout); err != nil {
			return err
		}
		rights, err := findSchema(ctx, conn, cfg.Schema)
		if err != nil {
			return err
		}
		err = migrateLocked(ctx, conn, cfg, rights, migrations, functions)
		return cmp.Or(eventtrigger.Explain(ctx, conn, err), rights.explain(cfg.Schema, err))
	})
}

// migrateLocked is one attempt to migrate, under the migration lock.
func migrateLocked(ctx context.Context, conn *pgx.Conn, cfg Config, rights schemaRights, migrations fs.FS, functions []sqlFile) error {
	if rights.exists && !rights.usage {
		return rights.mayUse(cfg.Schema)
	}
	schemas, err := installations(ctx, conn)
	if err != nil {
		return err
	}
	installed := slices.Contains(schemas, cfg.Schema) // also if the first migration was interrupted
	if installed {
		if err := initializeEmptySchema(ctx, conn, cfg, migrations, functions); err != nil {
			return err
		}
	}
	if err := checkNames(ctx, conn, cfg.Schema, migrations, functions); err != nil {
		return err
	}
	stored, err := readVersions(ctx, conn)
	if err != nil {
		return err
	}
	known := countMigrations(migrations)
	if err := stored.admit(cfg, known); err != nil {
		return err
	}
	if rights.exists && !rights.create {
		return checkMigrated(ctx, conn, cfg, rights, migrations, functions)
	}
	if known >= previousSchemaVersion && stored.minSchema < previousSchemaVersion {
		if err := checkNoOlderBroker(ctx, conn); err != nil {
			return err
		}
	}
	if err := checkPublications(ctx, conn, cfg, migrations, stored.schema); err != nil {
		return err
	}
	if !installed && !cfg.DumpsExcludeQueen {
		if err := checkDumpsSurvive(ctx, conn, cfg.Schema, schemas); err != nil {
			return err
		}
	}
	if !rights.exists {
		if _, err := conn.Exec(ctx, "CREATE SCHEMA "+quote(cfg.Schema)); err != nil {
			return fmt.Errorf("create schema %q: %w", cfg.Schema, err)
		}
	}
	err = migrateTables(ctx, conn, cfg, migrations)
	if err == nil {
		err = installFunctions(ctx, conn, cfg, functions, known)
	}
	if err == nil && stored.schema <= known { // a newer release may keep functions by other rules
		err = dropObsoleteFunctions(ctx, conn, cfg)
	}
	return err
}

// checkMigrated replaces the migration for a role that may only change rows. It succeeds if every
// file has already been applied.
func checkMigrated(ctx context.Context, conn *pgx.Conn, cfg Config, rights schemaRights, migrations fs.FS, functions []sqlFile) error {
	files, applied, err := filesAndApplied(ctx, conn, migrations, functions)
	if err != nil {
		return err
	}
	for _, f := range files {
		was, ok := applied[f.name]
		if !ok {
			return fmt.Errorf("%w: schema %q lacks %s, and role %q may not change it: run queen migrate as role %q",
				ErrNotMigrated, cfg.Schema, f.name, rights.role, rights.owner)
		}
		if was != f.checksum() {
			return fmt.Errorf("%w: %s was applied to schema %q with different contents; %s", errChangedText, f.name, cfg.Schema, changedTextFix)
		}
	}
	return recordFiles(ctx, conn, files)
}

// recordFiles records files as applied and in use now.
func recordFiles(ctx context.Context, conn *pgx.Conn, files []sqlFile) error {
	if _, err := conn.Exec(ctx, filesPutSQL.text, filesPutSQL.bind(namedArgs{{"names", fileNames(files)}, {"checksums", column(files, (*sqlFile).checksum)}})...); err != nil {
		return fmt.Errorf("record the applied files: %w", err)
	}
	return nil
}

// filesAndApplied returns this binary's SQL files, and the checksums of the applied files by name.
func filesAndApplied(ctx context.Context, conn *pgx.Conn, migrations fs.FS, functions []sqlFile) (shipped []sqlFile, applied map[string]string, err error) {
	shipped, err = shippedFiles(migrations, functions)
	if err != nil {
		return nil, nil, err
	}
	var pe *pgconn.PgError
	applied, err = appliedFiles(ctx, conn)
	if errors.As(err, &pe) && pe.Code == "42P01" { // the schema is empty
		return shipped, nil, nil
	}
	return shipped, applied, err
}

// changedTextFix is the advice for errChangedText.
const changedTextFix = "keep the schema and its data, and run the build that last migrated it; " +
	"if you edited a migration, undo the edit and put the change in a new one"

// migrateTables applies the missing migrations, each in a transaction of its own.
func migrateTables(ctx context.Context, conn *pgx.Conn, cfg Config, files fs.FS) error {
	sub, err := fs.Sub(files, "schema")
	if err != nil {
		return err
	}
	// This table comes first, because it marks the version table as Queen's. See checkNames.
	if _, err := conn.Exec(ctx, filesCreateSQL.text); err != nil {
		return fmt.Errorf("create schema_files table: %w", err)
	}
	m, err := migrate.NewMigrator(ctx, conn, quote(cfg.Schema)+"."+versionTable)
	if err != nil {
		return fmt.Errorf("version table: %w", err)
	}
	if _, err := conn.Exec(ctx, versionTableIdentitySQL.text); err != nil {
		return fmt.Errorf("set the replica identity of the version table: %w", err)
	}
	if err := m.LoadMigrations(sub); err != nil {
		return fmt.Errorf("load migrations: %w", err)
	}
	applied, err := appliedFiles(ctx, conn)
	if err != nil {
		return err
	}
	from, err := m.GetCurrentVersion(ctx)
	if err != nil {
		return fmt.Errorf("read version: %w", err)
	}
	from = min(from, int32(len(m.Migrations))) // the schema may be newer
	shipped, err := readFiles(files, migrationPattern)
	if err != nil {
		return err
	}
	for _, f := range shipped[:from] {
		if was, ok := applied[f.name]; ok && was != f.checksum() {
			return fmt.Errorf("%w: migration %s was applied to schema %q with different contents; %s", errChangedText, f.name, cfg.Schema, changedTextFix)
		}
	}
	if from == 0 {
		cfg.Log.Info("creating the schema", "schema", cfg.Schema, "version", len(m.Migrations))
	} else {
		m.OnStart = func(seq int32, name, _, _ string) {
			cfg.Log.Info("migration", "schema", cfg.Schema, "version", seq, "name", name)
		}
	}
	for _, next := range m.Migrations[from:] {
		if err := applyMigration(ctx, conn, cfg, m, next); err != nil {
			return fmt.Errorf("apply migrations: %w", err)
		}
		if from > 0 { // the previous release looks for dropped objects unless it finds a newer migration recorded
			if err := recordFiles(ctx, conn, shipped[:next.Sequence]); err != nil {
				return err
			}
		}
	}
	if err := excludeOlderReleases(ctx, conn, len(shipped), len(shipped)); err != nil { // in case no migration was missing
		return err
	}
	if _, err := conn.Exec(ctx, versionCommentSQL.text); err != nil {
		return fmt.Errorf("comment on the version table: %w", err)
	}
	return recordFiles(ctx, conn, slices.DeleteFunc(shipped, func(f sqlFile) bool { _, recorded := applied[f.name]; return recorded }))
}

// querier is what a connection and a transaction have in common.
type querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

// appliedFiles returns the checksums of the applied files, by name.
func appliedFiles(ctx context.Context, q querier) (map[string]string, error) {
	rows, err := q.Query(ctx, filesListSQL.text)
	if err != nil {
		return nil, fmt.Errorf("list applied files: %w", err)
	}
	applied := map[string]string{}
	var name, checksum string
	_, err = pgx.ForEachRow(rows, []any{&name, &checksum}, func() error {
		applied[name] = checksum
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("list applied files: %w", err)
	}
	return applied, nil
}
