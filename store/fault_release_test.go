//go:build release

package store_test

import (
	"errors"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/store"
	"queenmq/store/storetest"
)

func TestCommitThatSkippedItsStandbyIsUnknown(t *testing.T) {
	t.Parallel()
	s := storetest.NewServer(t, "client_min_messages=error") // the session must override this to get the warning
	db := openNamed(t, s.Config(t, nil), nil)
	pool := storetest.Pool(t, db)
	p := partitions(t, db, "q", 1)
	set := func(names string) {
		t.Helper()
		for _, sql := range []string{"ALTER SYSTEM SET synchronous_standby_names = '" + names + "'", "SELECT pg_reload_conf()"} {
			if _, err := pool.Exec(t.Context(), sql); err != nil {
				t.Fatal(err)
			}
		}
	}
	set("ghost")
	done := make(chan error, 1)
	go func() { done <- commit(t.Context(), db, p[0], 5) }()
	// The setting may take effect only after the first commit. In that case, commit again.
	var pid int
	for pid == 0 {
		select {
		case err := <-done:
			if err != nil {
				t.Fatal(err)
			}
			go func() { done <- commit(t.Context(), db, p[0], 5) }()
		default:
		}
		if err := pool.QueryRow(t.Context(), `SELECT COALESCE(min(pid), 0) FROM pg_stat_activity WHERE wait_event = 'SyncRep'`).Scan(&pid); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := pool.Exec(t.Context(), `SELECT pg_cancel_backend($1)`, pid); err != nil {
		t.Fatal(err)
	}
	if err := <-done; !errors.Is(err, store.ErrOutcomeUnknown) {
		t.Errorf("canceled while waiting for the standby: %v, want ErrOutcomeUnknown", err)
	}
	set("")
	if err := commit(t.Context(), db, p[0], 6); err != nil {
		t.Errorf("the next commit: %v", err)
	}
}

func TestNewTimelineIsNewIncarnation(t *testing.T) {
	t.Parallel()
	s := storetest.NewServer(t)
	met := make(chan store.Incarnation, 10)
	cfg := s.Config(t, nil)
	cfg.OnIncarnation = func(i store.Incarnation) { met <- i }
	db := storetest.OpenConfig(t, cfg)
	first := <-met
	s.Stop(t, "fast")
	s.StartNewTimeline(t)
	for {
		if _, err := db.CatalogVersion(t.Context()); err == nil {
			break
		}
	}
	second := <-met
	want := first
	want.Timeline, want.Epoch = 2, second.Epoch
	if first.Epoch != 1 || second.Epoch <= first.Epoch || second != want || db.Incarnation() != want {
		t.Errorf("incarnations are %+v, then %+v; want %+v", first, second, want)
	}
	// A database that stores a lower epoch than its broker has seen must have lost commits.
	pool := storetest.Pool(t, db)
	if _, err := pool.Exec(t.Context(), `UPDATE cluster SET epoch = 1`); err != nil {
		t.Fatal(err)
	}
	db.Reconnect()
	if _, err := db.CatalogVersion(t.Context()); err != nil {
		t.Fatal(err)
	}
	if third := <-met; third.Epoch <= second.Epoch {
		t.Errorf("epoch after the database fell back is %d, want more than %d", third.Epoch, second.Epoch)
	}
}

func TestUnsafeServerIsRefused(t *testing.T) {
	t.Parallel()
	s := storetest.NewServer(t, "full_page_writes=off", "fsync=off")
	cfg := s.Config(t, func(c *store.Config) { c.UnsafeDatabase = true })
	storetest.OpenConfig(t, cfg)
	cfg.UnsafeDatabase = false
	if _, err := store.Open(t.Context(), cfg); !errors.Is(err, store.ErrUnsafeDatabase) {
		t.Errorf("Open: %v, want ErrUnsafeDatabase", err)
	}
	if err := store.Migrate(t.Context(), cfg); !errors.Is(err, store.ErrUnsafeDatabase) {
		t.Errorf("Migrate: %v, want ErrUnsafeDatabase", err)
	}
}

func TestStandbyIsNotTaken(t *testing.T) {
	t.Parallel()
	s := storetest.NewServer(t)
	cfg := s.Config(t, nil)
	db := storetest.OpenConfig(t, cfg)
	p := partitions(t, db, "q", 1)
	pool := storetest.Pool(t, db)
	for _, sql := range []string{"ALTER SYSTEM SET default_transaction_read_only = on", "SELECT pg_reload_conf()"} {
		if _, err := pool.Exec(t.Context(), sql); err != nil {
			t.Fatal(err)
		}
	}
	// The reload reaches the open connection at its next command or the one after.
	var err error
	for err == nil {
		err = commit(t.Context(), db, p[0], 1)
	}
	if !errors.Is(err, store.ErrUnavailable) {
		t.Errorf("write on a read-only server: %v, want ErrUnavailable", err)
	}
	if _, err := store.Open(t.Context(), cfg); !errors.Is(err, store.ErrUnavailable) {
		t.Errorf("Open: %v, want ErrUnavailable", err)
	}
}

func TestConnectionsPinTheirSettings(t *testing.T) {
	t.Parallel()
	s := storetest.NewServer(t)
	cfg := s.Config(t, func(c *store.Config) { c.Schema = `odd "name"` })
	cfg.URL += " synchronous_commit=off"
	pool, err := pgxpool.New(t.Context(), s.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()
	for _, sql := range []string{
		`ALTER ROLE postgres SET default_transaction_isolation = 'serializable'`,
		`ALTER ROLE postgres SET search_path = pg_catalog`,
		`ALTER DATABASE postgres SET plan_cache_mode = force_custom_plan`,
		`ALTER ROLE postgres SET idle_session_timeout = '50s'`,
		// The setting exists only in PostgreSQL 17 and later.
		`DO $$ BEGIN
			IF current_setting('server_version_num')::integer >= 170000 THEN ALTER ROLE postgres SET transaction_timeout = '40s'; END IF;
		END $$`,
	} {
		if _, err := pool.Exec(t.Context(), sql); err != nil {
			t.Fatal(err)
		}
	}
	db := openNamed(t, cfg, nil)
	write, read, admin := db.Pools()
	for _, p := range []store.Lane{write, read, admin} {
		for name, want := range map[string]string{
			"search_path":                         `"odd ""name""",pg_temp`,
			"transaction_isolation":               "read committed",
			"synchronous_commit":                  "on",
			"plan_cache_mode":                     "force_generic_plan",
			"jit":                                 "off",
			"enable_seqscan":                      "off",
			"enable_bitmapscan":                   "off",
			"statement_timeout":                   "1min",
			"lock_timeout":                        "30s",
			"idle_in_transaction_session_timeout": "5s",
			"application_name":                    `queen/test/odd "name"`,
			"client_encoding":                     "UTF8",
			"client_min_messages":                 "warning",
			"extra_float_digits":                  "1",
			"idle_session_timeout":                "0",
			"transaction_timeout":                 "0",
		} {
			var got string
			if err := p.QueryRow(t.Context(), "SELECT COALESCE(current_setting($1, $1 = 'transaction_timeout'), '0')", name).Scan(&got); err != nil || got != want {
				t.Errorf("%s is %q (%v), want %q", name, got, err, want)
			}
		}
	}
}
