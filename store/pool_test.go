package store_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"queenmq/compat/testkit/poll"
	"queenmq/store"
	"queenmq/store/storetest"
)

// registerForHeartbeats registers a broker and returns a function that makes the calls of
// one heartbeat round.
func registerForHeartbeats(t *testing.T, db *store.DB) func() error {
	t.Helper()
	b := broker()
	id, err := db.Register(t.Context(), b, store.AnyBrokerID, uuid.Nil)
	if err != nil {
		t.Fatal(err)
	}
	return func() error {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		_, beat := db.Heartbeat(ctx, id, b.Instance)
		_, listed := db.LiveBrokers(ctx)
		_, slots := db.Slots(ctx)
		return errors.Join(beat, listed, slots, db.SyncVersions(ctx))
	}
}

func TestFourConnectionsStarveNothing(t *testing.T) {
	t.Parallel()
	db := openNamed(t, storetest.IsolatedConfig(t), func(c *store.Config) { c.MaxConns, c.WriteConns, c.ReadConns, c.AdminConns = 4, 0, 0, 0 })
	pool, p, heartbeat := storetest.Pool(t, db), partitions(t, db, "q", 1), registerForHeartbeats(t, db)
	check := func(err error) {
		if err != nil {
			t.Error(err)
		}
	}
	poll.Until(t, "a short statement outlives its caller and keeps its connection", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		defer cancel()
		return db.QueryWriter(ctx, "SELECT pg_sleep(0.04)", nil, nil) == nil
	})
	var wg sync.WaitGroup
	defer wg.Wait()
	finish := make(chan struct{})
	defer close(finish)
	for range 3 {
		wg.Go(func() {
			check(db.Long(t.Context(), time.Hour, func(context.Context, *pgx.Conn) error { <-finish; return nil }))
		})
	}
	poll.Until(t, "a long call runs", func() bool { return db.PoolStats()[2].InUse > 0 })
	partitions(t, db, "beside the long calls", 1)

	defer holdTable(t, pool, "cursors")()
	for range 10 {
		wg.Go(func() { check(commit(t.Context(), db, p[0], 1)) })
	}
	poll.Until(t, "two writes block", func() bool { return db.PoolStats()[0].InUse == 2 })
	check(heartbeat())
	tag, err := pool.Exec(t.Context(), `SELECT FROM pg_stat_activity WHERE application_name = 'queen/' || $1`, db.Config().Application)
	if err != nil || tag.RowsAffected() > 4 {
		t.Errorf("%d connections (%v), want at most 4", tag.RowsAffected(), err)
	}
}

func TestRoleLimitIsSharedWithOtherClients(t *testing.T) {
	t.Parallel()
	owner := storetest.Isolated(t)
	pool, p, cfg := storetest.Pool(t, owner), partitions(t, owner, "q", 1), owner.Config()
	role := cfg.Schema
	exec(t, pool, "CREATE ROLE "+role+" LOGIN CONNECTION LIMIT 2 IN ROLE postgres")
	cfg.URL, cfg.WriteConns = cfg.URL+" user="+role, 20
	db := storetest.OpenConfig(t, cfg)
	heartbeat := registerForHeartbeats(t, db)
	allowed := func(n int) func() bool {
		return func() bool { return heartbeat() == nil && db.PoolSize().Allowed == n }
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	release := holdTable(t, pool, "cursors")
	defer release()
	for range 20 {
		wg.Go(func() {
			if err := commit(t.Context(), db, p[0], 1); err != nil {
				t.Error(err)
			}
		})
	}
	poll.Until(t, "the third connection is refused", allowed(2))

	exec(t, pool, "ALTER ROLE "+role+" CONNECTION LIMIT 10")
	poll.Until(t, "the pool grows", func() bool { return allowed(10-store.SpareConns)() && db.PoolStats()[0].InUse >= 5 })
	for range store.SpareConns {
		simpleClient(t, cfg.URL)
	}
	poll.Until(t, "the pool makes way", allowed(store.MinConns))
	release()
	poll.Until(t, "the pool shrinks", func() bool {
		d, err := store.Diagnose(t.Context(), cfg)
		return err == nil && d.TightestLimit.Scope == "role" && d.TightestLimit.Max == 10 && d.TightestLimit.Used <= store.MinConns+store.SpareConns+1
	})
}
