//go:build release

package store_test

import (
	"context"
	"testing"

	"queenmq/compat/testkit/poll"
	"queenmq/store/storetest"
)

// OffsetFetch makes this call, also for lag monitors. It must not hang while the standby is away.
func TestOnlyANewKafkaSubscriptionWaitsForTheStandby(t *testing.T) {
	t.Parallel()
	s := storetest.NewServer(t)
	db := storetest.OpenConfig(t, s.Config(t, nil))
	pool := storetest.Pool(t, db)
	fill(t, pool, partitions(t, db, "written", 1)[0], stored{records: 1, size: 10})
	exec(t, pool, `UPDATE queues SET auto_created = true; SELECT partitions_ensure('orders', '{order-1}')`)
	subscribe := func(ctx context.Context, group, queue string) error {
		ids := query[[]int64](t, pool, `SELECT array_agg(id) FROM queues WHERE name = $1`, queue)
		err := db.SubscribeKafkaGroup(ctx, group, ids)
		return err
	}
	if err := subscribe(t.Context(), "known", "orders"); err != nil {
		t.Fatal(err)
	}
	exec(t, pool, `ALTER SYSTEM SET synchronous_standby_names = 'absent'`)
	s.Restart(t, "fast")
	s.Run(t, nil, "psql", "-c", `SET synchronous_commit = local; UPDATE `+db.Config().Schema+`.cluster SET started_at = pg_postmaster_start_time()`)
	db.Reconnect()
	pool.Reset()

	for _, call := range [][2]string{{"known", "orders"}, {"new", "written"}} {
		if err := subscribe(t.Context(), call[0], call[1]); err != nil {
			t.Fatalf("group %s in %s: %v", call[0], call[1], err)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- subscribe(ctx, "new", "orders") }()
	defer func() { cancel(); <-done }()
	poll.Until(t, "a new subscription waits for the standby", func() bool {
		return query[bool](t, pool, `SELECT EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep')`)
	})
}
