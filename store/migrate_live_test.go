package store_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/compat/testkit/poll"
	"queenmq/store"
	"queenmq/store/storetest"
)

// startMigration migrates in the background, as a release with one more migration would.
func startMigration(t *testing.T, cfg store.Config, sql string) <-chan error {
	t.Helper()
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	cc, err := pgx.ParseConfig(cfg.URL)
	if err != nil {
		t.Fatal(err)
	}
	cfg.Pin(&cc.Config)
	conn, err := pgx.ConnectConfig(t.Context(), cc)
	if err != nil {
		t.Fatal(err)
	}
	files, done := layered(t, "more", sql), make(chan error, 1)
	go func() {
		done <- errors.Join(store.MigrateOn(t.Context(), conn, cfg, files, store.FunctionFiles), conn.Close(t.Context()))
	}()
	return done
}

// openTransaction runs sql in a transaction that stays open until finish commits it.
func openTransaction(t *testing.T, pool *pgxpool.Pool, sql string) (pid uint32, finish func()) {
	t.Helper()
	tx, err := pool.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = tx.Rollback(context.Background()) })
	if _, err := tx.Exec(t.Context(), sql); err != nil {
		t.Fatal(err)
	}
	return tx.Conn().PgConn().PID(), func() {
		if err := tx.Commit(t.Context()); err != nil {
			t.Error(err)
		}
	}
}

// awaitSession waits until a row of pg_stat_activity meets the condition.
func awaitSession(t *testing.T, pool *pgxpool.Pool, condition string, args ...any) {
	t.Helper()
	poll.Until(t, "a session with "+condition, func() bool {
		return query[bool](t, pool, `SELECT EXISTS (SELECT FROM pg_stat_activity WHERE `+condition+`)`, args...)
	})
}

// retryLog receives a migration's log lines about lock conflicts.
type retryLog chan string

func (l retryLog) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "migration is blocked") {
		select {
		case l <- string(line):
		default:
		}
	}
	return len(line), nil
}

// waitLog receives a migration's log lines about long waits.
type waitLog chan string

func (l waitLog) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "waiting") {
		l <- string(line)
	}
	return len(line), nil
}

//tier:gate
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

//tier:gate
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
