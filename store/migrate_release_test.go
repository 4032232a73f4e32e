//go:build release

package store_test

import (
	"log/slog"
	"slices"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/store"
	"queenmq/store/internal/sqlfunc"
	"queenmq/store/storetest"
)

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
