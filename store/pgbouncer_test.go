package store_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"

	"queenmq/store"
	"queenmq/store/storetest"
)

// simpleClient connects as another application that prepares no statements.
func simpleClient(t *testing.T, url string) *pgx.Conn {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), url+" default_query_exec_mode=simple_protocol")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return conn
}

// wantCleanSession checks that the backend which a pooler hands out next has none of our state.
func wantCleanSession(t *testing.T, url string) {
	t.Helper()
	var left string
	err := simpleClient(t, url).QueryRow(t.Context(), `SELECT concat(
		(SELECT string_agg(name, ' ') FROM pg_settings WHERE source = 'session' AND setting <> reset_val),
		(SELECT string_agg(statement, ' ') FROM pg_prepared_statements),
		(SELECT string_agg(locktype, ' ') FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()))`).Scan(&left)
	if err != nil || left != "" {
		t.Errorf("another client's session has %q (%v)", left, err)
	}
}

func TestPgBouncerInOtherModesIsRefused(t *testing.T) {
	t.Parallel()
	cfg := storetest.NewSchema(t)
	bouncer := storetest.NewPgBouncer(t, "transaction = "+cfg.URL+" pool_mode=transaction", "statement = "+cfg.URL+" pool_mode=statement",
		"single = "+cfg.URL+" pool_mode=transaction pool_size=1", "busy = "+cfg.URL+" pool_mode=transaction pool_size=3")
	var others sync.WaitGroup
	defer others.Wait()
	busy, stop := context.WithCancel(t.Context())
	defer stop()
	for range 4 {
		conn := simpleClient(t, bouncer.URL("busy"))
		others.Go(func() {
			for err := error(nil); err == nil && busy.Err() == nil; {
				_, err = conn.Exec(t.Context(), "SELECT pg_sleep(random() / 200)")
			}
		})
	}
	for _, name := range []string{"transaction", "statement", "single", "busy"} {
		cfg.URL = bouncer.URL(name)
		_, opened := store.Open(t.Context(), cfg)
		_, diagnosed := store.Diagnose(t.Context(), cfg)
		for _, err := range []error{opened, diagnosed, store.Migrate(t.Context(), cfg)} {
			if !errors.Is(err, store.ErrUnsupportedServer) || errors.Is(err, store.ErrUnavailable) || !strings.Contains(err.Error(), "pool_mode=session") {
				t.Errorf("%s: %v", name, err)
			}
		}
		wantCleanSession(t, cfg.URL)
	}
}
