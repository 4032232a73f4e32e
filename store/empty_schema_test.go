//go:build release

package store_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/store"
	"queenmq/store/storetest"
)

const truncateAll = `DO $$ BEGIN
	EXECUTE (SELECT 'TRUNCATE ' || string_agg(tablename, ', ') || ' RESTART IDENTITY' FROM pg_tables WHERE schemaname = current_schema() AND tablename <> '%s');
END $$`

// describeInstallation lists what a new installation has besides its objects: rows, versions and the functions that PUBLIC may not call.
func describeInstallation(t *testing.T, pool *pgxpool.Pool) string {
	t.Helper()
	counts := query[string](t, pool, `SELECT string_agg(format('(SELECT %L || count(*) FROM %I)', tablename || '=', tablename), ', ' ORDER BY tablename)
		FROM pg_tables WHERE schemaname = current_schema()`)
	return query[string](t, pool, `SELECT concat_ws(' ', array_to_string(ARRAY[`+counts+`], ' '), version, min_schema_version, feature_level,
		(SELECT md5(string_agg(concat(name, checksum, schema_version, f.feature_level), '' ORDER BY name)) FROM schema_files f),
		(SELECT string_agg(proname, ' ' ORDER BY proname) FROM pg_proc p
		  WHERE pronamespace = current_schema()::regnamespace AND NOT has_function_privilege('public', p.oid, 'EXECUTE')))
		FROM schema_version, cluster`)
}

// loadDump creates a database from a dump. The returned configuration names its schema queen.
func loadDump(t *testing.T, s *storetest.Server, database string, dump []byte) (store.Config, *pgxpool.Pool) {
	t.Helper()
	s.Run(t, nil, "createdb", database)
	s.Run(t, dump, "psql", "--single-transaction", "-v", "ON_ERROR_STOP=1", "-f", "-", database)
	cfg := store.Config{URL: s.URL + " dbname=" + database, Schema: "queen", UnsafeDatabase: true}
	return cfg, poolIn(t, cfg.URL, cfg.Schema)
}

func TestASchemaOnlyDumpBecomesANewInstallation(t *testing.T) {
	t.Parallel()
	s := storetest.NewServer(t, "fsync=off")
	cfg := store.Config{URL: s.URL, Schema: "queen", UnsafeDatabase: true}
	source := poolIn(t, cfg.URL, cfg.Schema)
	migrateAsThePreviousRelease(t, cfg, source)
	exec(t, source, `DELETE FROM schema_files WHERE name ~ '^previous'; COMMENT ON TABLE schema_version IS NULL;
		CREATE VIEW public.backlog AS TABLE outbox_backlog`)
	rails := []string{"--schema-only", "--no-owner", "--no-privileges"}
	dumps := map[string][]byte{"previous": s.Run(t, nil, "pg_dump", rails...)}
	if err := store.Migrate(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}
	dumps["rails"], dumps["no_comments"] = s.Run(t, nil, "pg_dump", rails...), s.Run(t, nil, "pg_dump", "--schema-only", "--no-comments")
	exec(t, source, `SELECT push('q', '1')`)
	want := describeInstallation(t, source)

	for name, dump := range dumps {
		cfg, pool := loadDump(t, s, name, dump)
		cfg.InitializeEmptySchema = true
		exec(t, pool, `SELECT push('q', '1')`) // an application need not wait for the broker
		if d, err := store.Diagnose(t.Context(), cfg); err != nil || !errors.Is(d.SchemaErr, store.ErrNotMigrated) || !strings.Contains(d.SchemaErr.Error(), "--schema-only") {
			t.Errorf("%s: Diagnose: %+v, %v", name, d, err)
		}
		if err := store.Migrate(t.Context(), cfg); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got := describeInstallation(t, pool); got != want {
			t.Errorf("%s: got  %s\nwant %s", name, got, want)
		}
		if n := query[int](t, pool, `SELECT pending FROM public.backlog`); n != 1 {
			t.Errorf("%s: the application's view shows %d messages", name, n)
		}
		db := storetest.OpenConfig(t, cfg)
		if _, err := db.Register(t.Context(), broker(), 1, uuid.Nil); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if err := commit(t.Context(), db, partitions(t, db, "q", 1)[0], 1); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A service manager may start a broker at any moment of a restore.
func TestABrokerWaitsForTheDataOfADump(t *testing.T) {
	t.Parallel()
	s := storetest.NewServer(t, "fsync=off")
	source := storetest.OpenConfig(t, s.Config(t, func(c *store.Config) { c.Schema, c.UnsafeDatabase = "queen", true }))
	partitions(t, source, "q", 1)
	cfg, pool := loadDump(t, s, "restored", s.Run(t, nil, "pg_dump", "--schema-only"))
	if err := store.Migrate(t.Context(), cfg); !errors.Is(err, store.ErrNotMigrated) || !strings.Contains(err.Error(), "run queen migrate") {
		t.Fatalf("before the data: %v", err)
	}
	s.Run(t, s.Run(t, nil, "pg_dump", "--data-only"), "psql", "--single-transaction", "-v", "ON_ERROR_STOP=1", "-f", "-", "restored")
	if err := store.Migrate(t.Context(), cfg); err != nil || query[string](t, pool, `SELECT name FROM queues`) != "q" {
		t.Errorf("after the data: %v", err)
	}
}

func TestTruncatedTablesBecomeANewInstallation(t *testing.T) {
	t.Parallel()
	db := storetest.New(t)
	cfg, pool := db.Config(), storetest.Pool(t, db)
	cfg.InitializeEmptySchema = true
	want := describeInstallation(t, pool)
	role := newRole(t, pool, cfg.Schema)
	exec(t, pool, fmt.Sprintf(`GRANT USAGE ON SCHEMA %s TO %s; GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA %[1]s TO %[2]s`, cfg.Schema, role))
	for _, c := range []struct{ spared, user string }{{"", "postgres"}, {"schema_version", "postgres"}, {"schema_files", "postgres"}, {"", role}} {
		exec(t, pool, fmt.Sprintf(truncateAll, c.spared))
		if err := db.SyncVersions(t.Context()); !strings.Contains(fmt.Sprint(err), "run queen migrate") {
			t.Errorf("%+v: a running broker gets %v", c, err)
		}
		cfg.URL += " user=" + c.user
		if err := store.Migrate(t.Context(), cfg); err != nil {
			t.Fatalf("%+v: %v", c, err)
		}
		if got := describeInstallation(t, pool); got != want {
			t.Errorf("%+v: got  %s\nwant %s", c, got, want)
		}
	}
}

func TestOnlyACompleteAndEmptySchemaIsInitialized(t *testing.T) {
	t.Parallel()
	db := storetest.New(t)
	cfg, pool := db.Config(), storetest.Pool(t, db)
	cfg.InitializeEmptySchema = true
	partitions(t, db, "q", 1)
	for _, c := range []struct {
		change string
		kind   error
		text   string
	}{
		{`TRUNCATE cluster, access_users CASCADE`, store.ErrSchemaDamaged, "others have rows (queues, "},
		{fmt.Sprintf(truncateAll, "") + `; COMMENT ON TABLE schema_version IS 'Queen schema version 9999'`, store.ErrNewerSchema, "version 9999"},
		{`COMMENT ON TABLE schema_version IS NULL; DROP INDEX kv_expires`, store.ErrSchemaDamaged, "let a running restore finish"},
	} {
		exec(t, pool, c.change)
		err := store.Migrate(t.Context(), cfg)
		if !errors.Is(err, c.kind) || errors.Is(err, store.ErrUnavailable) || !strings.Contains(err.Error(), c.text) {
			t.Fatalf("%s: %v", c.change, err)
		}
		if d, failed := store.Diagnose(t.Context(), cfg); failed != nil || d.SchemaErr == nil || !strings.HasSuffix(err.Error(), d.SchemaErr.Error()) {
			t.Errorf("%s: Diagnose: %+v, %v", c.change, d, failed)
		}
		if query[bool](t, pool, `SELECT EXISTS (SELECT FROM cluster) OR EXISTS (SELECT FROM access_users)`) {
			t.Errorf("%s: rows were inserted", c.change)
		}
	}
}
