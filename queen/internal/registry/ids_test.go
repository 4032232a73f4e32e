//go:build long

package registry

import (
	"context"
	"fmt"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/store"
	"queenmq/store/storetest"
)

// The first backup has an empty registry. Each backup is restored twice, with no broker that could remember anything.
func TestNoRestoreReusesAnID(t *testing.T) {
	t.Parallel()
	server := storetest.NewServer(t)
	cfg := server.Config(t, nil)
	given := map[int32]bool{}
	session := func(schemas int) {
		db := storetest.OpenConfig(t, cfg)
		defer db.Close()
		for range schemas {
			id := register(t, open(t, db), fixed(fmt.Sprint(len(given)), len(given))).ID
			if given[id] {
				t.Fatalf("the id %d was given twice", id)
			}
			given[id] = true
		}
	}
	session(0)
	for range 2 {
		server.Stop(t, "fast")
		backups := []string{server.Copy(t), server.Copy(t)}
		server.Start(t)
		session(3)
		for _, backup := range backups {
			server.Stop(t, "immediate")
			server.PutBack(t, backup)
			server.Start(t)
			session(3)
		}
	}
}

// Confluent's registry counts from 1, and Confluent Cloud from 100,001.
func TestANewRegistryAvoidsTheIDsOfOthers(t *testing.T) {
	t.Parallel()
	if id := register(t, open(t, storetest.New(t)), fixed("first", 1)).ID; id < 100_000_000 {
		t.Errorf("the first id is %d", id)
	}
}

func TestIDsStayBehindTheClockAndWrap(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	c, pool := open(t, db), storetest.Pool(t, db)
	imported := fixed("imported", 1000)
	imported.ID = 100_000_000
	if _, err := c.Import(t.Context(), Import{Version: imported}); err != nil {
		t.Fatal(err)
	}
	const tick = `(1e8 + 25 * extract(epoch FROM clock_timestamp() - '2026-01-01Z'))`
	if _, err := pool.Exec(t.Context(), `UPDATE registry_state SET counter = floor(`+tick+`)`); err != nil {
		t.Fatal(err)
	}
	for i := range 10 {
		register(t, c, fixed(fmt.Sprint(i), i))
	}
	var ahead float64
	err := pool.QueryRow(t.Context(), `SELECT counter - `+tick+` FROM registry_state`).Scan(&ahead)
	if err != nil || ahead > 0 {
		t.Errorf("the counter is %v ticks ahead, so a restore now would repeat ids: %v", ahead, err)
	}
	_, err = pool.Exec(t.Context(), `UPDATE registry_state SET counter = 5999999998 - ('x' || left(cluster_id::text, 8))::bit(32)::bigint FROM cluster`)
	if last, first := register(t, c, fixed("a", 20)).ID, register(t, c, fixed("b", 21)).ID; err != nil || last != 2_099_999_999 || first != 100_000_001 {
		t.Errorf("got the ids %d and %d: %v", last, first, err)
	}
}

func TestNoIDIsGivenOutBeforeTheStandbyHasIt(t *testing.T) {
	t.Parallel()
	primary := storetest.NewServer(t, "synchronous_standby_names='standby'")
	standby := primary.Standby(t, "standby")
	db := storetest.OpenConfig(t, primary.Config(t, func(c *store.Config) {
		c.URL = fmt.Sprintf("host=%s,%s user=postgres dbname=postgres", primary.Dir, standby.Dir)
	}))
	c, pool := open(t, db), storetest.Pool(t, db)
	kept := register(t, c, fixed("kept", 1))
	standby.Stop(t, "fast")
	mustWait := func(call func(context.Context) error) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
		defer cancel()
		if call(ctx) == nil {
			t.Error("a producer got an id that only the primary has")
		}
	}
	registerLost := func(ctx context.Context) error { return errorOf(c.Register(ctx, fixed("lost", 2))) }
	poll.Until(t, "the commit is visible", func() bool {
		mustWait(registerLost)
		_, err := pool.Exec(t.Context(), `SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'`)
		return err == nil && errorOf(c.SchemaByID(t.Context(), kept.ID+1)) == nil
	})
	mustWait(registerLost)
	mustWait(func(ctx context.Context) error { return errorOf(c.Lookup(ctx, "lost", fixed("lost", 2).Schema, false)) })

	primary.Stop(t, "immediate")
	during := make(chan error, 1)
	go func() { during <- errorOf(c.SchemaByID(t.Context(), kept.ID)) }()
	standby.Start(t)
	standby.Promote(t)
	pool.Reset()
	for _, sql := range []string{`ALTER SYSTEM SET synchronous_standby_names = ''`, `SELECT pg_reload_conf()`} {
		if _, err := pool.Exec(t.Context(), sql); err != nil {
			t.Fatal(err)
		}
	}
	if next, err := register(t, c, fixed("lost", 3)), <-during; next.ID == kept.ID || next.ID == kept.ID+1 || err != nil {
		t.Errorf("the id after the failover is %d, and a read during it got %v", next.ID, err)
	}
}

func TestLowIDsAreLeftToASourceBeforeItsSchemasArrive(t *testing.T) {
	t.Parallel()
	var other int32
	for name, begin := range map[string]func(*store.DB) error{
		"an import": func(db *store.DB) error { return open(t, db).BeginImport(t.Context()) },
		"a mirror": func(db *store.DB) error {
			return errorOf(storetest.Pool(t, db).Exec(t.Context(), `INSERT INTO mirrors VALUES (1, 'c', 't', '{}')`))
		},
	} {
		db := storetest.Isolated(t)
		err := begin(db)
		id := register(t, open(t, db), fixed("s", 1)).ID
		if id < 100_000_000 || id == other || err != nil {
			t.Errorf("after the start of %s, a schema got the id %d, and in another cluster %d: %v", name, id, other, err)
		}
		other = id
	}
}
