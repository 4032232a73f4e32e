package store_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/fstest"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/store"
	"queenmq/store/internal/sqlfunc"
	"queenmq/store/storetest"
)

//tier:gate
func TestMigrateManyAtOnce(t *testing.T) {
	t.Parallel()
	cfg := storetest.NewSchema(t)
	var wg sync.WaitGroup
	for range 5 {
		wg.Go(func() {
			if err := store.Migrate(t.Context(), cfg); err != nil {
				t.Errorf("Migrate: %v", err)
			}
		})
	}
	wg.Wait()
	db := storetest.OpenConfig(t, cfg)
	if got := db.Incarnation().Epoch; got != 1 {
		t.Errorf("epoch after the first connection is %d, want 1", got)
	}
}

func TestOpenRefusesSchemaThatIsNotMigrated(t *testing.T) {
	t.Parallel()
	_, err := store.Open(context.Background(), storetest.NewSchema(t))
	if !errors.Is(err, store.ErrNotMigrated) {
		t.Errorf("Open: %v, want ErrNotMigrated", err)
	}
}

func exec(t *testing.T, pool *pgxpool.Pool, sql string, args ...any) {
	t.Helper()
	if _, err := pool.Exec(t.Context(), storetest.SQL(sql), args...); err != nil {
		t.Fatal(err)
	}
}

// query returns the one value of a query.
func query[T any](t *testing.T, pool *pgxpool.Pool, sql string, args ...any) (v T) {
	t.Helper()
	if err := pool.QueryRow(t.Context(), storetest.SQL(sql), args...).Scan(&v); err != nil {
		t.Fatal(err)
	}
	return v
}

func TestMigrateRefusesNewerSchema(t *testing.T) {
	t.Parallel()
	cfg := storetest.IsolatedConfig(t)
	pool := storetest.Pool(t, storetest.OpenConfig(t, cfg))
	exec(t, pool, `UPDATE schema_version SET version = version + 1; UPDATE cluster SET min_schema_version = (SELECT version FROM schema_version)`)
	if err := store.Migrate(t.Context(), cfg); !errors.Is(err, store.ErrNewerSchema) {
		t.Errorf("Migrate: %v, want ErrNewerSchema", err)
	}
}

func TestMigrateRefusesChangedText(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"0001_log", store.InstalledName("append")} {
		db := storetest.Isolated(t)
		exec(t, storetest.Pool(t, db), `UPDATE schema_files SET checksum = 'another' WHERE name = $1`, name)
		if err := store.Migrate(t.Context(), db.Config()); !errors.Is(err, store.ErrChangedText) || !strings.Contains(err.Error(), "keep the schema") {
			t.Errorf("%s with different contents: %v, want ErrChangedText with advice that keeps the data", name, err)
		}
	}
}

// shippedMigrations returns the names of this binary's migrations, in order.
func shippedMigrations(t *testing.T) []string {
	t.Helper()
	names, err := fs.Glob(store.MigrationFiles, "schema/*.sql")
	if err != nil {
		t.Fatal(err)
	}
	for i, name := range names {
		names[i] = strings.TrimSuffix(path.Base(name), ".sql")
	}
	return names
}

// nextMigration prefixes name with the first unused migration number.
func nextMigration(t *testing.T, name string) string {
	t.Helper()
	return fmt.Sprintf("%04d_%s", len(shippedMigrations(t))+1, name)
}

// layered returns the shipped migrations and one more.
func layered(t *testing.T, name, text string) fs.FS {
	t.Helper()
	files := fstest.MapFS{"schema/" + nextMigration(t, name) + ".sql": {Data: []byte(text)}}
	names, err := fs.Glob(store.MigrationFiles, "schema/*.sql")
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range names {
		data, err := fs.ReadFile(store.MigrationFiles, n)
		if err != nil {
			t.Fatal(err)
		}
		files[n] = &fstest.MapFile{Data: data}
	}
	return files
}

//tier:gate
func TestMigrateGoesOnWhereItWasKilled(t *testing.T) {
	t.Parallel()
	cfg := storetest.NewSchema(t)
	cfg.Log = slog.New(slog.DiscardHandler)
	pool, err := pgxpool.New(t.Context(), cfg.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()
	connect := func() *pgx.Conn {
		t.Helper()
		cc, err := pgx.ParseConfig(cfg.URL)
		if err != nil {
			t.Fatal(err)
		}
		cc.RuntimeParams["search_path"] = cfg.Schema
		conn, err := pgx.ConnectConfig(t.Context(), cc)
		if err != nil {
			t.Fatal(err)
		}
		return conn
	}
	// Kill the first run during its last migration.
	cfg.Application = cfg.Schema
	done := make(chan error, 1)
	conn := connect()
	go func() {
		done <- store.MigrateOn(t.Context(), conn, cfg, layered(t, "more", "-- More.\nCREATE TABLE more (); SELECT pg_sleep(600);"), store.FunctionFiles)
	}()
	var pid int
	for pid == 0 {
		pid = query[int](t, pool, `SELECT COALESCE(min(pid), 0) FROM pg_stat_activity WHERE application_name = 'queen/' || $1 AND wait_event = 'PgSleep'`, cfg.Schema)
	}
	exec(t, pool, `SELECT pg_terminate_backend($1)`, pid)
	if err := <-done; err == nil {
		t.Fatal("a killed migration reports success")
	}
	// The second run applies the migrations and fails in a function. The third must complete the
	// schema, with all checksums recorded.
	conn = connect()
	broken := store.FunctionsOf(sqlfunc.New(map[string]string{"broken": "no SQL"}))
	more := layered(t, "more", "-- More.\nCREATE TABLE more ();")
	if err := store.MigrateOn(t.Context(), conn, cfg, more, broken); err == nil {
		t.Fatal("a broken function was created")
	}
	if err := conn.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	conn = connect()
	if err := store.MigrateOn(t.Context(), conn, cfg, more, store.FunctionFiles); err != nil {
		t.Fatalf("the next migration: %v", err)
	}
	if err := conn.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	opened := storetest.OpenConfig(t, cfg)
	got := query[[]string](t, storetest.Pool(t, opened), `SELECT array_agg(name ORDER BY name) FROM schema_files WHERE name ~ '^0'`)
	if !slices.Equal(got, append(shippedMigrations(t), nextMigration(t, "more"))) {
		t.Errorf("migrations noted are %v, want all", got)
	}
}
