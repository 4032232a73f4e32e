//go:build long

package store_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/compat/testkit/poll"
	"queenmq/store"
	"queenmq/store/storetest"
)

// notificationCounter returns a function that counts the outbox's notifications since its last call.
func notificationCounter(t *testing.T, pool *pgxpool.Pool) func() int {
	t.Helper()
	conn, err := pgx.ConnectConfig(t.Context(), pool.Config().ConnConfig)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	channel := query[string](t, pool, `SELECT 'queen_outbox_' || 'outbox_pending'::regclass::oid`)
	if _, err := conn.Exec(t.Context(), "LISTEN "+channel); err != nil {
		t.Fatal(err)
	}
	return func() int {
		t.Helper()
		exec(t, pool, "NOTIFY "+channel+", 'end'")
		for count := 0; ; count++ {
			n, err := conn.WaitForNotification(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			if n.Payload == "end" {
				return count
			}
		}
	}
}

func TestOneCommitAtATimeNotifiesOfItsPushes(t *testing.T) {
	t.Parallel()
	db := storetest.OpenConfig(t, storetest.NewServer(t).Config(t, nil)) // the queue of notifications belongs to the server
	pool := storetest.Pool(t, db)
	count := notificationCounter(t, pool)
	const push = `SELECT push('q', '1');`
	want := func(after, sql string, notifications int) {
		t.Helper()
		exec(t, pool, sql)
		if got := count(); got != notifications {
			t.Errorf("%d notifications after %s, want %d", got, after, notifications)
		}
	}
	want("a commit", push+push, 1)
	want("a rollback", `BEGIN;`+push+`ROLLBACK`, 0)
	want("a rollback to a savepoint", `BEGIN; SAVEPOINT s;`+push+`ROLLBACK TO s;`+push+`COMMIT`, 1)

	_, commit := openTransaction(t, pool, push)
	want("a commit beside a transaction that will notify", push, 0)
	commit()
	want("the one that notifies", `SELECT`, 1)

	want("a commit with a lock timeout", `SET LOCAL lock_timeout = '1min';`+push, 0)
	want("a commit that waits for no standby", `SET LOCAL synchronous_commit = local;`+push, 0)
	want("a commit that waits for no disk", `SET LOCAL synchronous_commit = off;`+push, 0)
	want("a maintenance command", `CREATE MATERIALIZED VIEW report AS SELECT push('q', '1') IS NULL AS pushed WITH NO DATA; REFRESH MATERIALIZED VIEW report`, 1)

	exec(t, pool, `CREATE ROLE shop; SELECT grant_push('shop')`)
	want("a commit of an application's role", `SET LOCAL ROLE shop;`+push, 1)
	exec(t, pool, `REVOKE EXECUTE ON FUNCTION pg_notify FROM PUBLIC`)
	want("a call that the server denies", `SET LOCAL ROLE shop; SELECT outbox_notify()`, 0)

	frozen := outboxSession(t, db.Config().URL)
	for _, sql := range []string{`LISTEN other`, `BEGIN`} { // a session in a transaction reads no notifications
		if err := frozen(sql); err != nil {
			t.Fatal(err)
		}
	}
	exec(t, pool, `SELECT pg_notify('other', n || repeat('x', 7000)) FROM generate_series(1, 1500) n`)
	want("a commit beside a frozen listener", push, 0)

	if n := query[int](t, pool, `SELECT count(*) FROM outbox_pending`); n != 11 {
		t.Errorf("%d messages were pushed, want 11", n)
	}
}

func TestBusyListenerKeepsCommitsFromNotifying(t *testing.T) {
	t.Parallel()
	cfg := storetest.IsolatedConfig(t)
	cfg.MaxConns = store.DefaultConns
	db := storetest.OpenConfig(t, cfg)
	pool := storetest.Pool(t, db)
	count := notificationCounter(t, pool)
	notifies := func() bool {
		exec(t, pool, `SELECT push('q', '1')`)
		return count() > 0
	}
	var busy, woken atomic.Bool
	var wg sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	defer wg.Wait()
	defer stop()
	wg.Go(func() {
		err := db.ListenForPushes(ctx, func() bool { return true }, busy.Load, func() { woken.Store(true) })
		if ctx.Err() == nil {
			t.Errorf("the listener has ended: %v", err)
		}
	})
	poll.Until(t, "a push wakes the listener", func() bool { return notifies() && woken.Load() })
	for range 2 {
		busy.Store(true)
		poll.Until(t, "a silent commit", func() bool { return !notifies() })
		busy.Store(false)
		poll.Until(t, "a commit that notifies again", notifies)
	}
	busy.Store(true)
	poll.Until(t, "a silent commit", func() bool { return !notifies() })
	stop()
	poll.Until(t, "a commit that notifies after the listener has ended", notifies)
}
