//go:build release

package store_test

import (
	"os"
	"testing"

	"queenmq/compat/testkit/poll"
	"queenmq/store/storetest"
)

func TestFeedIndexWaitsForOpenSnapshotsOnlyBesideALiveBroker(t *testing.T) {
	t.Parallel()
	testIndexMigration(t, "schema/0029_feed_index.sql", `DROP INDEX log_txns_feed`, "log_txns_feed")
}

func TestIDIndexesWaitForOpenSnapshotsOnlyBesideALiveBroker(t *testing.T) {
	t.Parallel()
	testIndexMigration(t, "schema/0100_unambiguous_indexes.sql", `
		DROP INDEX log_txns_id_bases, dedup_index_age;
		CREATE INDEX log_txns_ids ON log_txns (partition_id, id_hi);
		INSERT INTO log_txns (partition_id, end_offset, base_offset, created_at, max_timestamp, id_hi, id_lo, hashes, queue_id)
		SELECT 1, n, n, now(), 0, n, 0, array_fill(gen_random_uuid(), '{100}'), 1 FROM generate_series(1, 6000) n`, // over 8 MiB
		"log_txns_id_bases", "dedup_index_age")
}

// testIndexMigration runs a migration again, after the statements undo, and beside a long report.
func testIndexMigration(t *testing.T, file, undo string, indexes ...string) {
	migration, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, broker := range []string{"stopped", "killed", "alive"} {
		t.Run(broker, func(t *testing.T) {
			t.Parallel()
			db := storetest.Isolated(t)
			pool := storetest.Pool(t, db)
			exec(t, pool, undo)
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
			for _, index := range indexes {
				if !query[bool](t, pool, `SELECT indisvalid FROM pg_index WHERE indexrelid = $1::text::regclass`, index) {
					t.Errorf("the index %s is invalid", index)
				}
			}
		})
	}
}
