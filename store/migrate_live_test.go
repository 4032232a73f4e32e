package store_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/compat/testkit/poll"
	"queenmq/store"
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
