package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
)

// errEmptySchema means that Queen's tables exist without the rows that the migrations have inserted.
var errEmptySchema error = &adviceError{
	ErrNotMigrated,
	"Queen's tables are empty, as after pg_dump --schema-only or TRUNCATE",
	"if a restore or a subscription is to fill them, wait for that; otherwise run queen migrate, which makes them a new installation",
}

// initialRows matches the statements with which migrations insert rows.
var initialRows = regexp.MustCompile(`(?ms)^INSERT INTO .*?;$`)

// rowsWithoutCluster names the tables that may have rows in an empty schema. An application can push and schedule
// before a broker starts, and a test framework may spare what looks like the tables of a migration tool. A broker that
// ran during a TRUNCATE may have registered again.
var rowsWithoutCluster = []string{"outbox_pending", "timers", "epoch_marker", "schema_files", versionTable, "brokers", "broker_beats", "broker_endpoints", "calls", "storage_limit", "storage_default"}

// initializeEmptySchema makes a new installation of tables that have lost all their rows. It keeps every object, because
// an application's grants, views and triggers may depend on them. It does nothing to any other installation.
func initializeEmptySchema(ctx context.Context, conn *pgx.Conn, cfg Config, migrations fs.FS, functions []sqlFile) error {
	if _, err := readVersions(ctx, conn); !errors.Is(err, errEmptySchema) {
		return err
	}
	applied, err := checkEmptySchema(ctx, conn, cfg.Schema, migrations)
	if err != nil {
		return err
	}
	if !cfg.InitializeEmptySchema {
		return errEmptySchema
	}
	missing, err := missingFunctions(ctx, conn, fileNames(functions))
	if err != nil {
		return err
	}
	functions = slices.DeleteFunc(slices.Clone(functions), func(f sqlFile) bool { return slices.Contains(missing, f.name) })

	var batch pgx.Batch // one transaction
	batch.Queue(emptySchemaPrepareSQL.text)
	for _, f := range applied {
		for _, insert := range initialRows.FindAllString(f.text, -1) {
			batch.Queue(insert)
		}
	}
	batch.Queue(versionInsertSQL.text, versionInsertSQL.bind(namedArgs{{"version", len(applied)}})...)
	if len(applied) >= previousSchemaVersion {
		batch.Queue(olderReleasesExcludeSQL.text, olderReleasesExcludeSQL.bind(namedArgs{{"version", previousSchemaVersion}, {"level", previousFeatureLevel}})...)
	}
	files := slices.Concat(applied, functions)
	batch.Queue(filesPutSQL.text, filesPutSQL.bind(namedArgs{{"names", fileNames(files)}, {"checksums", column(files, (*sqlFile).checksum)}})...)
	batch.Queue(functionsKeepSQL.text, functionsKeepSQL.bind(namedArgs{
		{"names", fileNames(functions)}, {"version", countMigrations(migrations)}, {"level", cfg.supportedLevel()},
	})...)
	if err := conn.SendBatch(ctx, &batch).Close(); err != nil {
		return fmt.Errorf("initialize the empty tables: %w", err)
	}
	cfg.Log.WarnContext(ctx, "made a new installation of Queen's empty tables; if a restore or a subscription was to fill them, stop the brokers and load the schema again",
		"schema", cfg.Schema, "version", len(applied))
	return nil
}

// checkEmptySchema returns the migrations that have created a schema without a row in cluster or schema_version.
// It fails if the schema holds or awaits data, which a new installation would hide or open to every client.
func checkEmptySchema(ctx context.Context, conn *pgx.Conn, schema string, migrations fs.FS) ([]sqlFile, error) {
	var subscribed bool
	if err := conn.QueryRow(ctx, tablesSubscribedSQL.text, tablesSubscribedSQL.bind(namedArgs{{"tables", TableNames()}})...).Scan(&subscribed); err != nil && !isDenied(err) {
		return nil, fmt.Errorf("find subscriptions: %w", err)
	}
	if subscribed {
		return nil, &adviceError{
			ErrNotMigrated, fmt.Sprintf("a subscription has yet to fill the tables of schema %q", schema),
			"start the brokers after it has caught up and you have dropped it",
		}
	}
	applied, err := migrationsOfObjects(ctx, conn, schema, migrations)
	if err != nil {
		return nil, err
	}
	var probes []string
	for _, o := range schemaObjects(applied) {
		if strings.HasPrefix(o.label, "table ") && !slices.Contains(rowsWithoutCluster, o.name) {
			probes = append(probes, fmt.Sprintf("(SELECT '%s' FROM %[1]s LIMIT 1)", o.name))
		}
	}
	rows, _ := conn.Query(ctx, strings.Join(probes, " UNION ALL ")) // CollectRows returns the error
	filled, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return nil, fmt.Errorf("find tables with rows: %w", err)
	}
	if len(filled) > 0 {
		return nil, &adviceError{
			ErrSchemaDamaged, fmt.Sprintf("in schema %q, the table cluster or schema_version is empty, but others have rows (%s)", schema, listMissing(filled)),
			"nothing was changed: finish the restore, or restore a backup; to start again without those rows, TRUNCATE all of Queen's tables",
		}
	}
	return applied, nil
}

// migrationsOfObjects returns the migrations that create exactly the objects of the schema. Unless the schema states its
// version, only the previous release and this one are tried: many migrations leave no new name behind.
func migrationsOfObjects(ctx context.Context, conn *pgx.Conn, schema string, migrations fs.FS) ([]sqlFile, error) {
	files, err := readFiles(migrations, migrationPattern)
	if err != nil {
		return nil, err
	}
	var stated int
	if err := conn.QueryRow(ctx, versionStatedSQL.text).Scan(&stated); err != nil {
		return nil, fmt.Errorf("read schema version: %w", err)
	}
	const again = "drop Queen's empty tables, as with DROP SCHEMA %s CASCADE, and run queen migrate; that also drops the grants and views on them"
	if stated > len(files) {
		return nil, &adviceError{
			ErrNewerSchema, fmt.Sprintf("the empty tables of schema %q have version %d, but this binary knows %d", schema, stated, len(files)),
			"upgrade this broker, or " + fmt.Sprintf(again, quote(schema)),
		}
	}
	versions := []int{min(previousSchemaVersion, len(files)), len(files)}
	if stated >= previousSchemaVersion {
		versions = []int{stated}
	}
	newest := schemaObjects(files)
	for _, version := range versions {
		want := schemaObjects(files[:version])
		all := slices.Concat(want, newest)
		found, err := findObjects(ctx, conn, all)
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(all, func(o schemaObject) bool { return slices.Contains(found, o.label) != slices.Contains(want, o) }) {
			return files[:version], nil
		}
	}
	return nil, &adviceError{
		ErrSchemaDamaged, fmt.Sprintf("schema %q has no recorded version, and its objects are not those of this release or of %s", schema, previousRelease),
		"let a running restore finish, or load a dump of an upgraded database; if no table has rows, you can also " + fmt.Sprintf(again, quote(schema)),
	}
}
