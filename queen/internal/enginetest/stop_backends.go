package enginetest

import (
	"context"
	"errors"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/store/storetest"
)

// StopBackends suspends the PostgreSQL backends of the broker's open connections. Calls on
// them hang, while new connections work.
func StopBackends(t *testing.T, e *Broker) {
	t.Helper()
	pool := storetest.Pool(t, e.DB)
	rows, err := pool.Query(t.Context(),
		`SELECT pid FROM pg_stat_activity WHERE datname = current_database() AND application_name = 'queen/' || $1`, e.DB.Config().Application)
	if err != nil {
		t.Fatal(err)
	}
	pids, err := pgx.CollectRows(rows, pgx.RowTo[int])
	if err != nil {
		t.Fatal(err)
	}
	for _, pid := range pids {
		t.Cleanup(func() { _ = syscall.Kill(pid, syscall.SIGCONT) })
		for suspend(t, pid) && mayHoldLocks(t, pool, pid) {
			_ = syscall.Kill(pid, syscall.SIGCONT)
			<-time.After(10 * time.Millisecond)
		}
	}
}

// suspend stops a process. It returns false if the process has exited.
func suspend(t *testing.T, pid int) bool {
	t.Helper()
	err := syscall.Kill(pid, syscall.SIGSTOP)
	if err != nil && !errors.Is(err, syscall.ESRCH) {
		t.Fatalf("suspend backend %d: %v", pid, err)
	}
	return err == nil
}

// mayHoldLocks reports whether a backend was suspended in the middle of a call. Its locks could then
// block the whole server, including this query.
func mayHoldLocks(t *testing.T, pool *pgxpool.Pool, pid int) bool {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	var idle bool
	err := pool.QueryRow(ctx, `SELECT EXISTS (SELECT FROM pg_stat_activity WHERE pid = $1 AND state = 'idle' AND wait_event = 'ClientRead')`, pid).Scan(&idle)
	if err != nil && !errors.Is(ctx.Err(), context.DeadlineExceeded) {
		t.Fatal(err)
	}
	return !idle
}
