package store_test

import (
	"testing"

	"queenmq/store/storetest"
)

// A purge locks dead letters, and then their segments.
func TestSweepDoesNotDeadlockWithAPurgeOfDeadLetters(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	pool, p := storetest.Pool(t, db), partitions(t, db, "q", 1)[0]
	exec(t, pool, `INSERT INTO log_segments VALUES ($1, 0, 0, now(), 0, 1, 1, 10, 'header', 'data')`, p)
	exec(t, pool, `SELECT dead_letters_add(jsonb_build_array(jsonb_build_object(
		'queue', id, 'partition', $1::bigint, 'group', 'g', 'offset', 0, 'failures', 0, 'reason', ''))) FROM queues`, p)
	exec(t, pool, `UPDATE dead_letters SET replay = 'done'; UPDATE queues SET deleted_at = now()`)
	purge := outboxSession(t, db.Config().URL+" search_path="+db.Config().Schema)
	if err := purge(`BEGIN; SELECT FROM dead_letters FOR UPDATE`); err != nil {
		t.Fatal(err)
	}
	swept := make(chan error, 1)
	go func() {
		var err error
		for done := false; !done && err == nil; {
			done, err = db.SweepDeleted(t.Context(), 1000, 1<<20)
		}
		swept <- err
	}()
	awaitSession(t, pool, `datname = current_database() AND wait_event_type = 'Lock'`)
	if err := purge(`SELECT dead_letters_delete(gen_random_uuid(), array_agg(id)) FROM dead_letters; COMMIT`); err != nil {
		t.Fatalf("purge: %v", err)
	}
	if err := <-swept; err != nil {
		t.Fatalf("sweep: %v", err)
	}
	if n := query[int](t, pool, `SELECT count(*) FROM (SELECT FROM queues UNION ALL SELECT FROM dead_letters UNION ALL SELECT FROM dead_segments) r`); n > 0 {
		t.Errorf("%d rows are left", n)
	}
}

func TestSeekKeepsTheLastErrorOfARejectedRecord(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	pool, p := storetest.Pool(t, db), partitions(t, db, "q", 1)[0]
	exec(t, pool, `
		INSERT INTO log_segments SELECT id, 0, 0, now(), 0, 1, 1, 10, 'header', 'data' FROM log_partitions;
		INSERT INTO log_txns SELECT id, 0, 0, now(), 0, 0, 0, '{}' FROM log_partitions;
		INSERT INTO subscriptions SELECT id, 'g', '-infinity', 'unordered' FROM queues;
		SELECT share_create(queue_id, id, 'g', 0) FROM log_partitions;
		UPDATE share_progress SET next_offset = 1, unfinished = 1, rejected = 1;
		INSERT INTO share_ranges (partition_id, group_name, first_offset, last_offset, state, deliveries, last_attempt, dead_letter, last_error, member, session)
		SELECT id, 'g', 0, 0, 'rejected', 2, true, true, 'why', '', gen_random_uuid() FROM log_partitions`)
	exec(t, pool, `SELECT share_reset('g', $1, '{1}')`, []int64{p})
	if got, want := query[string](t, pool, `SELECT reason FROM dead_letters`), "not completed after 2 deliveries; last error: why"; got != want {
		t.Errorf("the dead letter says %q, want %q", got, want)
	}
}
