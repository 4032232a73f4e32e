//go:build long

package store_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/testkit/poll"
	"queenmq/store"
	"queenmq/store/storetest"
)

// openAtBoth opens a database whose URL lists two servers. No timeout of its own ends a wait.
func openAtBoth(t *testing.T, cfg store.Config, first, second *storetest.Server) (*store.DB, context.Context) {
	t.Helper()
	cfg.URL += fmt.Sprintf(" host=%s,%s", first.Dir, second.Dir)
	cfg.ConnectTimeout, cfg.LockTimeout, cfg.StatementTimeout = time.Hour, time.Hour, 2*time.Hour
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return storetest.OpenConfig(t, cfg), ctx
}

// awaitPolls waits until a search has polled a server, and then once more.
func awaitPolls(t *testing.T, s *storetest.Server) {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), s.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	polls := map[time.Time]bool{}
	poll.Until(t, "the other host is polled", func() bool {
		var began time.Time
		if conn.QueryRow(t.Context(), `SELECT query_start FROM pg_stat_activity WHERE query LIKE '-- name: %-- The timeline of this server%'`).Scan(&began) == nil {
			polls[began] = true
		}
		return len(polls) > 2
	})
}

// freeze suspends a server and the backends of its clients until the test ends.
func freeze(t *testing.T, s *storetest.Server) {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), s.URL)
	if err != nil {
		t.Fatal(err)
	}
	pids := make([]int, 1)
	text, err := os.ReadFile(filepath.Join(s.Dir, "data", "postmaster.pid"))
	_, scanErr := fmt.Sscan(string(text), &pids[0])
	queryErr := conn.QueryRow(t.Context(), `SELECT $1::int[] || ARRAY(SELECT pid FROM pg_stat_activity WHERE application_name LIKE 'queen/%')`, pids).Scan(&pids)
	if err := errors.Join(err, scanErr, queryErr, conn.Close(t.Context())); err != nil {
		t.Fatal(err)
	}
	for _, pid := range pids {
		_ = syscall.Kill(pid, syscall.SIGSTOP) // a backend may have exited
		t.Cleanup(func() { _ = syscall.Kill(pid, syscall.SIGCONT) })
	}
}

func TestAPromotionEndsTheWaitForAFrozenPrimary(t *testing.T) {
	t.Parallel()
	for _, waitsFor := range []string{"a response", "a connection"} {
		t.Run(waitsFor, func(t *testing.T) {
			t.Parallel()
			primary := storetest.NewServer(t)
			cfg := primary.Config(t, nil)
			standby := primary.Standby(t, "standby")
			db, ctx := openAtBoth(t, cfg, primary, standby)
			before, result := db.Incarnation(), make(chan error, 1)
			write, _, _ := db.Pools()
			if waitsFor == "a response" {
				conn, err := write.Acquire(ctx)
				if err != nil {
					t.Fatal(err)
				}
				freeze(t, primary)
				go func() {
					defer conn.Release()
					_, err := conn.Conn().Exec(ctx, `SELECT`)
					result <- err
				}()
			} else {
				db.Reconnect()
				freeze(t, primary)
				go func() { result <- db.AwaitStandby(ctx) }()
			}
			awaitPolls(t, standby)
			if len(result) > 0 {
				t.Fatalf("the call ended before the promotion: %v", <-result)
			}

			standby.Promote(t)
			// A call that was sent fails. One that was not sent continues at the new primary.
			if err := <-result; ctx.Err() != nil || (err != nil) != (waitsFor == "a response") {
				t.Fatalf("the waiting call returned %v, and its deadline %v", err, ctx.Err())
			}
			poll.Until(t, "a write succeeds", func() bool { return db.AwaitStandby(ctx) == nil })
			if after := db.Incarnation(); after.Timeline != before.Timeline+1 || after.Epoch <= before.Epoch {
				t.Errorf("the database epoch went from %+v to %+v", before, after)
			}
		})
	}
}

func TestASlowPrimaryIsNotLeftForAnotherWritableHost(t *testing.T) {
	t.Parallel()
	former := storetest.NewServer(t)
	cfg := former.Config(t, nil)
	primary, unrelated := former.Standby(t, "standby"), storetest.NewServer(t)
	primary.Promote(t)
	for range 2 {
		unrelated.Stop(t, "fast")
		unrelated.StartNewTimeline(t)
	}
	for name, other := range map[string]*storetest.Server{"a former primary": former, "another cluster on a later timeline": unrelated} {
		db, ctx := openAtBoth(t, cfg, primary, other)
		holder, err := pgx.Connect(ctx, primary.URL)
		if err == nil {
			_, err = holder.Exec(ctx, `SELECT pg_advisory_lock(1)`)
		}
		if err != nil {
			t.Fatal(err)
		}
		write, _, _ := db.Pools()
		result := make(chan error, 1)
		go func() {
			_, err := write.Exec(ctx, `SELECT pg_advisory_xact_lock(1)`)
			result <- err
		}()
		awaitPolls(t, other)
		if err := errors.Join(holder.Close(ctx), <-result); err != nil {
			t.Errorf("beside %s: %v", name, err)
		}
	}
}

func TestAFormerPrimaryThatStillServesReadsIsLeft(t *testing.T) {
	t.Parallel()
	former := storetest.NewServer(t)
	cfg := former.Config(t, nil)
	standby := former.Standby(t, "standby")
	db, ctx := openAtBoth(t, cfg, former, standby)
	before, heartbeat := db.Incarnation(), registerForHeartbeats(t, db)
	standby.Promote(t)
	former.Run(t, nil, "psql", "-c", "ALTER SYSTEM SET synchronous_standby_names = 'standby'", "-c", "SELECT pg_reload_conf()")
	go func() {
		for ctx.Err() == nil && db.Incarnation() == before {
			_ = heartbeat() // it waits for the standby until the connection is abandoned
		}
	}()
	poll.Until(t, "reads come from the new primary", func() bool {
		_, err := db.Marks(ctx, []int64{1})
		return err == nil && db.Incarnation().Timeline > before.Timeline
	})
}
