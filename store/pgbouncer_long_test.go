//go:build long

package store_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/testkit/poll"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestPgBouncerInSessionMode(t *testing.T) {
	t.Parallel()
	direct := storetest.NewSchema(t)
	entries := []string{"app = " + direct.URL, "small = " + direct.URL + " pool_size=2", "single = " + direct.URL + " pool_size=1"}
	bouncer := storetest.NewPgBouncer(t, entries...)
	through := func(name string) store.Config {
		cfg := direct
		cfg.URL = bouncer.URL(name)
		return cfg
	}
	if err := store.Migrate(t.Context(), through("app")); err != nil {
		t.Fatal(err)
	}
	wantCleanSession(t, bouncer.URL("app"))
	pool := storetest.Pool(t, storetest.OpenConfig(t, direct))
	db := openNamed(t, through("app"), nil)
	p := partitions(t, db, "q", 1)

	t.Run("settings are applied", func(t *testing.T) {
		var got string
		err := db.QueryWriter(t.Context(), `SELECT current_setting('statement_timeout') || ' ' || current_setting('enable_seqscan')`, nil, &got)
		if err != nil || got != "1min off" {
			t.Errorf("got %q, %v", got, err)
		}
	})
	t.Run("a canceled call stops on the server", func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() {
			done <- db.Long(ctx, time.Hour, func(ctx context.Context, conn *pgx.Conn) error {
				_, err := conn.Exec(ctx, "SELECT pg_sleep(600)")
				return err
			})
		}()
		pid := backend(t, pool, db, "wait_event = 'PgSleep'")
		cancel()
		if err := <-done; !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
		poll.Until(t, "the statement ends", func() bool {
			tag, err := pool.Exec(t.Context(), `SELECT FROM pg_stat_activity WHERE pid = $1 AND wait_event = 'PgSleep'`, pid)
			return err == nil && tag.RowsAffected() == 0
		})
	})
	t.Run("a pool smaller than the limit", func(t *testing.T) {
		small := storetest.OpenConfig(t, through("small"))
		heartbeat := registerForHeartbeats(t, small)
		release := holdTable(t, pool, "cursors")
		defer release()
		var wg sync.WaitGroup
		for range 10 {
			wg.Go(func() {
				if err := commit(t.Context(), small, p[0], 1); err != nil {
					t.Error(err)
				}
			})
		}
		poll.Until(t, "a commit runs", func() bool { return small.PoolStats()[0].InUse > 0 })
		if err := heartbeat(); err != nil {
			t.Error(err)
		}
		release()
		wg.Wait()
	})
	t.Run("diagnosis through the last connection", func(t *testing.T) {
		d, err := store.Diagnose(t.Context(), through("single"))
		if err != nil || !d.Pooled || d.ServerErr != nil || d.SchemaErr != nil {
			t.Errorf("got %+v, %v", d, err)
		}
	})
	t.Run("a full pooler is recognized", func(t *testing.T) {
		cfg := through("single")
		cfg.ConnectTimeout = time.Second
		if err := simpleClient(t, cfg.URL).Ping(t.Context()); err != nil {
			t.Fatal(err)
		}
		poll.Until(t, "the error names pool_size", func() bool { // on a slow machine, the login itself may time out
			_, err := store.Open(t.Context(), cfg)
			return errors.Is(err, store.ErrUnavailable) && strings.Contains(err.Error(), "pool_size")
		})
	})
	t.Run("mistakes are not retried", func(t *testing.T) {
		for name, want := range map[string]string{"absent": "no such database", "app work_mem=8MB": "work_mem", "app user=stranger": "authentication failed"} {
			if _, err := store.Open(t.Context(), through(name)); err == nil || errors.Is(err, store.ErrUnavailable) || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v, want a final error with %q", name, err, want)
			}
		}
	})
	t.Run("the mode changes and changes back", func(t *testing.T) {
		bouncer.Reload(t, entries[0]+" pool_mode=transaction")
		db.Reconnect()
		if err := commit(t.Context(), db, p[0], 2); !errors.Is(err, store.ErrUnsupportedServer) {
			t.Errorf("in transaction mode: %v", err)
		}
		bouncer.Reload(t, entries...)
		poll.Until(t, "a commit succeeds", func() bool { return commit(t.Context(), db, p[0], 2) == nil })
	})
}
