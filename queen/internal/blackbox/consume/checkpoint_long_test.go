//go:build long

package consume_test

import (
	"testing"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/store/storetest"
)

// Consumers that pop by partition name may leave the oldest partitions unfinished for good.
func TestCheckpointDropsFinishedPartitionsBehindUnfinishedOnes(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	exec := func(sql string) {
		t.Helper()
		if _, err := storetest.Pool(t, db).Exec(t.Context(), storetest.SQL(sql)); err != nil {
			t.Fatal(err)
		}
	}
	await := func(rows int) {
		t.Helper()
		poll.Until(t, "the checkpoint has the unfinished partitions", func() bool {
			return enginetest.Query[int](t, db, `SELECT count(*) FROM unfinished_partitions`) == rows
		})
	}
	exec(`SELECT partitions_ensure('q', ARRAY(SELECT generate_series(1, 2500)::text));
		INSERT INTO log_txns SELECT id, 0, 0, now(), 0, 0, 0, '{}' FROM log_partitions;
		INSERT INTO subscriptions SELECT id, 'g', '-infinity' FROM queues;
		SELECT checkpoint_advance(id, 'g', true, 1, '-infinity', 0) FROM queues`)
	enginetest.Open(t, db).StartTasks("checkpoints")
	await(2500)
	exec(`INSERT INTO cursors (partition_id, group_name, next_offset, kafka, committed_at, delivery_as_of)
		SELECT id, 'g', 1, false, now(), now() FROM log_partitions WHERE number >= 1200`)
	await(1200)
}
