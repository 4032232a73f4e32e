//go:build long

package store_test

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"queenmq/store"
	"queenmq/store/storetest"
)

func TestLongWaitsOfAMigrationAreLogged(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	cfg, pool, lines := db.Config(), storetest.Pool(t, db), make(waitLog, 10)
	cfg.Log = slog.New(slog.NewTextHandler(lines, nil))
	want := func(text string) {
		t.Helper()
		for line := ""; !strings.Contains(line, text); {
			select {
			case line = <-lines:
			case <-time.After(time.Minute):
				t.Fatalf("no log line with %q", text)
			}
		}
	}
	_, finish := openTransaction(t, pool, `LOCK kv IN ROW EXCLUSIVE MODE`)
	built := startMigration(t, cfg, "---- tern: disable-tx ----\nCREATE INDEX CONCURRENTLY more ON kv (version);")
	want("building an index")
	started := make(chan error, 1)
	go func() { started <- store.Migrate(t.Context(), cfg) }()
	want("waiting for another migration")
	finish()
	if err := errors.Join(<-built, <-started); err != nil {
		t.Fatal(err)
	}
}

func TestBlockedMigrationLetsBrokersWorkAndFinishesLater(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	cfg, pool, p := db.Config(), storetest.Pool(t, db), partitions(t, db, "q", 1)[0]
	retries := make(retryLog, 2)
	cfg.Log = slog.New(slog.NewTextHandler(retries, nil))
	_, finishDump := openTransaction(t, pool, `LOCK cursors IN ACCESS SHARE MODE`) // as pg_dump does
	done := startMigration(t, cfg, `ALTER TABLE cursors ADD COLUMN more text DEFAULT current_setting('lock_timeout');`)
	for i, backoff := range []string{"retry_in=200ms", "retry_in=400ms"} {
		select {
		case err := <-done:
			t.Fatalf("the blocked migration ended: %v", err)
		case line := <-retries:
			if !strings.Contains(line, backoff) {
				t.Errorf("want %s in %s", backoff, line)
			}
		}
		if err := commit(t.Context(), db, p, int64(i)); err != nil {
			t.Fatal(err)
		}
	}
	if err := store.Migrate(t.Context(), db.Config()); err != nil {
		t.Errorf("restart of a broker that needs no migration: %v", err)
	}
	finishDump()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	if got := query[string](t, pool, `SELECT more FROM cursors`); got != "100ms" {
		t.Errorf("the migration could stall writes for %s, want 100ms", got)
	}
}
