//go:build release

package store_test

import (
	"errors"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestFailoverBehindPgBouncer(t *testing.T) {
	t.Parallel()
	primary := storetest.NewServer(t, "synchronous_standby_names='standby'")
	standby := primary.Standby(t, "standby")
	bouncer := storetest.NewPgBouncer(t, "app = "+primary.URL)
	// The migration library resets search_path, and must not then find the application's table.
	primary.Run(t, nil, "psql", "-c", "CREATE TABLE public.schema_version AS SELECT -7 AS version")
	db := openNamed(t, primary.Config(t, func(c *store.Config) { c.URL = bouncer.URL("app") }), nil)
	if got := string(primary.Run(t, nil, "psql", "-XAtc", "TABLE public.schema_version")); got != "-7\n" {
		t.Errorf("the application's schema version is now %q", got)
	}
	p := partitions(t, db, "q", 1)
	heartbeat, before := registerForHeartbeats(t, db), db.Incarnation()
	if err := commit(t.Context(), db, p[0], 5); err != nil {
		t.Fatal(err)
	}

	if _, err := simpleClient(t, primary.URL).Exec(t.Context(), "BEGIN; LOCK TABLE "+db.Config().Schema+".cursors"); err != nil {
		t.Fatal(err)
	}
	inFlight := make(chan error, 1)
	go func() { inFlight <- commit(t.Context(), db, p[0], 5) }()
	backend(t, storetest.Pool(t, storetest.OpenConfig(t, store.Config{URL: primary.URL, Schema: db.Config().Schema, ConnectTimeout: time.Minute})), db, waiting)
	primary.Stop(t, "immediate")
	if err := <-inFlight; !errors.Is(err, store.ErrOutcomeUnknown) {
		t.Errorf("the write in flight: %v, want ErrOutcomeUnknown", err)
	}

	bouncer.Reload(t, "app = "+standby.URL)
	if err := heartbeat(); !errors.Is(err, store.ErrUnavailable) {
		t.Errorf("before the promotion: %v, want ErrUnavailable", err)
	}
	standby.Run(t, nil, "psql", "-c", "ALTER SYSTEM SET synchronous_standby_names = ''", "-c", "SELECT pg_reload_conf()")
	standby.Promote(t)
	poll.Until(t, "a heartbeat succeeds", func() bool { return heartbeat() == nil })
	if after := db.Incarnation(); after.Epoch <= before.Epoch {
		t.Errorf("the epoch went from %d to %d", before.Epoch, after.Epoch)
	}
	if rows, err := db.Cursors(t.Context(), "g", p); err != nil || len(rows) != 1 || rows[0].Committed != 5 {
		t.Errorf("the acknowledged commit reads back as %+v, %v", rows, err)
	}
	if err := commit(t.Context(), db, p[0], 6); err != nil {
		t.Error(err)
	}
}
