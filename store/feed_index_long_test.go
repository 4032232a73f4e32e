//go:build long

package store_test

import (
	"os"
	"testing"

	"queenmq/compat/testkit/poll"
	"queenmq/store/storetest"
)

func TestFeedIndexWaitsForOpenSnapshotsOnlyBesideALiveBroker(t *testing.T) {
	t.Parallel()
	migration, err := os.ReadFile("schema/0029_feed_index.sql")
	if err != nil {
		t.Fatal(err)
	}
	for _, broker := range []string{"stopped", "killed", "alive"} {
		t.Run(broker, func(t *testing.T) {
			t.Parallel()
			db := storetest.Isolated(t)
			pool := storetest.Pool(t, db)
			exec(t, pool, `DROP INDEX log_txns_feed`)
			if broker != "stopped" {
				exec(t, pool, `INSERT INTO brokers VALUES (0, gen_random_uuid(), '', 0, '', '', '{}')`)
			}
			_, finishReport := openTransaction(t, pool, `SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SELECT 1`)
			done := startMigration(t, db.Config(), string(migration))
			var waits bool
			poll.Until(t, "the migration ends or waits for the report", func() bool {
				if broker == "alive" {
					exec(t, pool, `UPDATE brokers SET heartbeat_at = clock_timestamp()`)
				}
				waits = query[bool](t, pool, `SELECT EXISTS (SELECT FROM pg_stat_progress_create_index
					WHERE datname = current_database() AND phase = 'waiting for old snapshots')`)
				return waits || len(done) > 0
			})
			if waits != (broker == "alive") {
				t.Errorf("the build is concurrent: %t", waits)
			}
			finishReport()
			if err := <-done; err != nil {
				t.Fatal(err)
			}
			if !query[bool](t, pool, `SELECT indisvalid FROM pg_index WHERE indexrelid = 'log_txns_feed'::regclass`) {
				t.Error("the index is invalid")
			}
		})
	}
}
