package store_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/store/storetest"
)

// A long call restores the normal statement timeout for the connection's next user, even if its
// context ended between two statements.
func TestALongCallGivesBackTheStatementTimeout(t *testing.T) {
	t.Parallel()
	cfg := storetest.IsolatedConfig(t)
	cfg.AdminConns = 1
	db := storetest.OpenConfig(t, cfg)
	timeout := func(conn interface {
		QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
	},
	) (s string) {
		t.Helper()
		if err := conn.QueryRow(context.Background(), "SHOW statement_timeout").Scan(&s); err != nil {
			t.Fatal(err)
		}
		return s
	}
	_, _, admin := db.Pools()
	backend := func() (pid int) {
		t.Helper()
		if err := admin.QueryRow(t.Context(), "SELECT pg_backend_pid()").Scan(&pid); err != nil {
			t.Fatal(err)
		}
		return pid
	}
	usual, before := timeout(admin), backend()

	ctx, giveUp := context.WithCancel(context.Background())
	err := db.Long(ctx, 7*time.Minute, func(_ context.Context, conn *pgx.Conn) error {
		if got := timeout(conn); got != "7min" {
			t.Errorf("during the call statement_timeout is %s, want 7min", got)
		}
		giveUp()
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if got := timeout(admin); got != usual {
		t.Fatalf("after the call statement_timeout is %s, want %s as before it", got, usual)
	}
	if backend() != before {
		t.Fatal("the connection was not used again")
	}
}
