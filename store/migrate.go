package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/tern/v2/migrate"
)

var (
	versionTableIdentitySQL = statement("version_table_identity")
	schemaFindSQL           = statement("schema_find")
	filesCreateSQL          = statement("files_create")
	filesListSQL            = statement("files_list")
	filesPutSQL             = statement("files_put")
	fileDeleteSQL           = statement("file_delete")
	functionsUnusedSQL      = statement("functions_unused")
	functionsMissingSQL     = statement("functions_missing")
	scratchSetSQL           = statement("scratch_set")
	scratchGetSQL           = statement("scratch_get")
)

// versionTable is tern's. It must be qualified, because tern resets search_path before it
// updates the table.
const versionTable = "schema_version"

// Migrate creates or upgrades the schema for this binary. It applies missing migrations, installs
// missing functions and drops unused functions. Concurrent calls are safe, and an interrupted call
// is continued by the next. While another session locks a table that it must change, it retries
// until ctx ends. A newer schema is accepted unless one of its migrations or its feature level
// excludes this binary (ErrNewerSchema).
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
	err = migrateOn(ctx, conn, cfg, migrationFiles, functionFiles)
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
	if _, err := conn.Exec(ctx, incarnationObserveSQL, 0); err != nil {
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
func migrateOn(ctx context.Context, conn *pgx.Conn, cfg Config, migrations, functions fs.FS) error {
	return withMigrationLock(ctx, conn, cfg, func() error { return migrateLocked(ctx, conn, cfg, migrations, functions) })
}

// migrateLocked is one attempt to migrate, under the migration lock.
func migrateLocked(ctx context.Context, conn *pgx.Conn, cfg Config, migrations, functions fs.FS) error {
	if err := setLockTimeout(ctx, conn, tableLockTimeout); err != nil {
		return err
	}
	rights, err := findSchema(ctx, conn, cfg.Schema)
	if err != nil {
		return err
	}
	if !rights.exists {
		if _, err := conn.Exec(ctx, "CREATE SCHEMA "+quote(cfg.Schema)); err != nil {
			return rights.explain(cfg.Schema, fmt.Errorf("create schema %q: %w", cfg.Schema, err))
		}
	} else if err := rights.mayUse(cfg.Schema); err != nil {
		return err
	}
	if err := checkNames(ctx, conn, cfg.Schema, migrations, functions); err != nil {
		return rights.explain(cfg.Schema, err)
	}
	stored, err := readVersions(ctx, conn)
	if err != nil {
		return rights.explain(cfg.Schema, err)
	}
	known := countMigrations(migrations)
	if err := stored.admit(cfg, known); err != nil {
		return err
	}
	if rights.exists && !rights.create {
		return rights.explain(cfg.Schema, checkMigrated(ctx, conn, cfg, rights, migrations, functions))
	}
	err = migrateTables(ctx, conn, cfg, migrations)
	if err == nil {
		err = installFunctions(ctx, conn, functions, stored.schema > known)
	}
	return rights.explain(cfg.Schema, err)
}

// checkMigrated replaces the migration for a role that may only change rows. It succeeds if every
// file has already been applied.
func checkMigrated(ctx context.Context, conn *pgx.Conn, cfg Config, rights schemaRights, migrations, functions fs.FS) error {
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
			return fmt.Errorf("%w: %s was applied to schema %q with different contents; %s", ErrChangedText, f.name, cfg.Schema, changedTextFix)
		}
	}
	return recordFiles(ctx, conn, files)
}

// recordFiles records files as applied and in use, so that another binary's dropUnused keeps them.
func recordFiles(ctx context.Context, conn *pgx.Conn, files []sqlFile) error {
	if _, err := conn.Exec(ctx, filesPutSQL, column(files, func(f *sqlFile) string { return f.name }), column(files, (*sqlFile).checksum)); err != nil {
		return fmt.Errorf("record the applied files: %w", err)
	}
	return nil
}

// filesAndApplied returns this binary's SQL files, and the checksums of the applied files by name.
func filesAndApplied(ctx context.Context, conn *pgx.Conn, migrations, functions fs.FS) (shipped []sqlFile, applied map[string]string, err error) {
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

// changedTextFix is the advice for ErrChangedText.
const changedTextFix = "keep the schema and its data, and run the build that last migrated it; " +
	"if you edited the SQL, undo the edit and put the change in a file with the next number"

// migrateTables applies the missing migrations, each in a transaction of its own.
func migrateTables(ctx context.Context, conn *pgx.Conn, cfg Config, files fs.FS) error {
	sub, err := fs.Sub(files, "schema")
	if err != nil {
		return err
	}
	// This table comes first, because it marks the version table as Queen's. See checkNames.
	if _, err := conn.Exec(ctx, filesCreateSQL); err != nil {
		return fmt.Errorf("create schema_files table: %w", err)
	}
	m, err := migrate.NewMigrator(ctx, conn, quote(cfg.Schema)+"."+versionTable)
	if err != nil {
		return fmt.Errorf("version table: %w", err)
	}
	if _, err := conn.Exec(ctx, versionTableIdentitySQL); err != nil {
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
			return fmt.Errorf("%w: migration %s was applied to schema %q with different contents; %s", ErrChangedText, f.name, cfg.Schema, changedTextFix)
		}
	}
	m.OnStart = func(seq int32, name, _, _ string) {
		cfg.Log.Info("migration", "schema", cfg.Schema, "version", seq, "name", name)
	}
	for _, next := range m.Migrations[from:] {
		if err := applyMigration(ctx, conn, cfg, m, next); err != nil {
			return fmt.Errorf("apply migrations: %w", err)
		}
		if next.Sequence == 1 && cfg.Scratch {
			if _, err := conn.Exec(ctx, scratchSetSQL); err != nil {
				return fmt.Errorf("mark as scratch: %w", err)
			}
		}
	}
	return recordFiles(ctx, conn, slices.DeleteFunc(shipped, func(f sqlFile) bool { _, recorded := applied[f.name]; return recorded }))
}

// installFunctions creates missing functions and drops unused ones, in one transaction. It drops
// nothing from a newer schema.
func installFunctions(ctx context.Context, conn *pgx.Conn, files fs.FS, newerSchema bool) error {
	shipped, err := readFiles(files, functionPattern)
	if err != nil {
		return err
	}
	var scratch bool
	if err := conn.QueryRow(ctx, scratchGetSQL).Scan(&scratch); err != nil {
		return fmt.Errorf("read scratch mark: %w", err)
	}
	return pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		applied, err := appliedFiles(ctx, tx)
		if err != nil {
			return err
		}
		names := make([]string, len(shipped))
		for i, f := range shipped {
			if !functionName.MatchString(f.name) {
				return fmt.Errorf("BUG: %s.sql is not named like a numbered function", f.name)
			}
			names[i] = f.name
		}
		missing, err := missingFunctions(ctx, tx, names)
		if err != nil {
			return err
		}
		for _, f := range shipped {
			was, known := applied[f.name]
			if known && was != f.checksum() {
				if !scratch {
					return fmt.Errorf("%w: function %s was changed without a new number; %s", ErrChangedText, f.name, changedTextFix)
				}
				if err := dropFunction(ctx, tx, f.name); err != nil {
					return err
				}
				missing[f.name] = true
			}
			if missing[f.name] {
				if _, err := tx.Exec(ctx, f.text); err != nil {
					return fmt.Errorf("create function %s: %w", f.name, err)
				}
			}
		}
		if err := recordFiles(ctx, tx.Conn(), shipped); err != nil || newerSchema {
			return err
		}
		return dropUnused(ctx, tx, names)
	})
}

// dropUnused drops the functions that this binary does not ship, unless a broker or a call of
// Migrate has needed them within the last hour.
func dropUnused(ctx context.Context, tx pgx.Tx, shipped []string) error {
	rows, err := tx.Query(ctx, functionsUnusedSQL, shipped)
	if err != nil {
		return fmt.Errorf("find unused functions: %w", err)
	}
	unused, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return fmt.Errorf("find unused functions: %w", err)
	}
	for _, name := range unused {
		if err := dropFunction(ctx, tx, name); err != nil {
			return err
		}
	}
	return nil
}

// dropFunction drops a function, whose name matches functionName.
func dropFunction(ctx context.Context, tx pgx.Tx, name string) error {
	if _, err := tx.Exec(ctx, "DROP FUNCTION IF EXISTS "+pgx.Identifier{name}.Sanitize()); err != nil {
		return fmt.Errorf("drop function %s: %w", name, err)
	}
	if _, err := tx.Exec(ctx, fileDeleteSQL, name); err != nil {
		return fmt.Errorf("delete record of function %s: %w", name, err)
	}
	return nil
}

// querier is what a connection and a transaction have in common.
type querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

// missingFunctions returns the subset of names that the schema lacks.
func missingFunctions(ctx context.Context, q querier, names []string) (map[string]bool, error) {
	rows, err := q.Query(ctx, functionsMissingSQL, names)
	if err != nil {
		return nil, fmt.Errorf("find missing functions: %w", err)
	}
	list, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return nil, fmt.Errorf("find missing functions: %w", err)
	}
	missing := make(map[string]bool, len(list))
	for _, name := range list {
		missing[name] = true
	}
	return missing, nil
}

// appliedFiles returns the checksums of the applied files, by name.
func appliedFiles(ctx context.Context, q querier) (map[string]string, error) {
	rows, err := q.Query(ctx, filesListSQL)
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
