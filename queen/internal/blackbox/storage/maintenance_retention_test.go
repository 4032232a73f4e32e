//go:build long

package storage_test

import (
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/maintenance"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func logStart(t *testing.T, e *enginetest.Broker, ref queentype.PartitionRef) int64 {
	t.Helper()
	a, err := e.Offsets(t.Context(), []queentype.OffsetQuery{{Partition: ref, CurrentEpoch: -1, Timestamp: queentype.AtStart}})
	if err != nil {
		t.Fatal(err)
	}
	return a[0].Offset
}

// expiredSegments inserts n expired segments of one record each.
func expiredSegments(t *testing.T, e *enginetest.Broker, ref queentype.PartitionRef, n int) {
	t.Helper()
	p, err := e.Catalog.Partition(t.Context(), ref)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := storetest.Pool(t, e.DB).Exec(t.Context(), `
		WITH s AS (SELECT n, now() - interval '30 days' AS at FROM generate_series(0, $2::integer - 1) n),
		     t AS (INSERT INTO log_txns SELECT $1, n, n, at, n, n, n << 20, '{}' FROM s)
		INSERT INTO log_segments SELECT $1, n, n, at, n, 1, 1, 1, 'header', 'data' FROM s`, p.ID, n); err != nil {
		t.Fatal(err)
	}
}

func TestOneRetentionRoundDeletesAllExpiredSegments(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.CreateTopic(t, e, "t", 1)
	const n = 2*maintenance.RetentionRowsMax + 7
	expiredSegments(t, e, enginetest.At("t", 0), n)
	if err := e.Retention.RetainOnce(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := logStart(t, e, enginetest.At("t", 0)); got != n {
		t.Errorf("the log starts at %d, want %d: retention must keep up with any writer", got, n)
	}
}

// The trigger is a worker that completes another job during each step of retention.
func TestRetentionDoesNotFollowTheWorkersOfABusyQueue(t *testing.T) {
	t.Parallel()
	l := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	enginetest.CreateTopic(t, l.Broker, "t", 1)
	expiredSegments(t, l.Broker, enginetest.At("t", 0), 50)
	l.Exec(`UPDATE queues SET retention_ms = -1, retention_groups = '{g}', worker_groups = '{g}';
		INSERT INTO cursors (partition_id, group_name, next_offset, kafka, committed_at) SELECT id, 'g', 3, true, now() FROM log_partitions;
		CREATE FUNCTION work() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN UPDATE cursors SET next_offset = LEAST(next_offset + 1, 49); RETURN NULL; END';
		CREATE TRIGGER work AFTER UPDATE OF start_offset ON log_partitions EXECUTE FUNCTION work()`)
	for _, want := range []int{3, 4} {
		l.Must(l.Retention.RetainOnce(t.Context()))
		l.Want(logStart(t, l.Broker, enginetest.At("t", 0)), want)
	}
}

// A round checks a limited number of partitions.
func TestRetentionResumesWhereTheLastRoundEnded(t *testing.T) {
	t.Parallel()
	const n = maintenance.RetentionRoundMax/3 + 5
	e := enginetest.Open(t, storetest.Isolated(t))
	for _, topic := range []string{"s", "t", "u"} {
		enginetest.CreateTopic(t, e, topic, n)
	}
	expiredSegments(t, e, enginetest.At("s", 0), 3)
	expiredSegments(t, e, enginetest.At("u", n-1), 3)
	for round, want := range [][2]int64{{3, 0}, {3, 3}} {
		if err := e.Retention.RetainOnce(t.Context()); err != nil {
			t.Fatal(err)
		}
		if a, b := logStart(t, e, enginetest.At("s", 0)), logStart(t, e, enginetest.At("u", n-1)); a != want[0] || b != want[1] {
			t.Errorf("after round %d the first log starts at %d and the last at %d, want %v", round, a, b, want)
		}
	}
	if !e.Retention.StartsOver() {
		t.Error("the next round would resume, want it to start over")
	}
}

func TestRetentionContinuesPastALockedPartition(t *testing.T) {
	t.Parallel()
	cfg := storetest.IsolatedConfig(t)
	cfg.LockTimeout = 50 * time.Millisecond
	db := storetest.OpenConfig(t, cfg)
	e := enginetest.Open(t, db)
	enginetest.CreateTopic(t, e, "t", 2)
	expiredSegments(t, e, enginetest.At("t", 0), 3)
	expiredSegments(t, e, enginetest.At("t", 1), 3)
	tx, err := storetest.Pool(t, db).Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = tx.Rollback(t.Context()) }()
	if _, err := tx.Exec(t.Context(), `SELECT FROM log_partitions WHERE number = 0 FOR UPDATE`); err != nil {
		t.Fatal(err)
	}
	if err := e.Retention.RetainOnce(t.Context()); !dbcall.IsLocked(err) || dbcall.IsFault(err) {
		t.Errorf("%v, want the error of the locked partition, which is no fault", err)
	}
	if a, b := logStart(t, e, enginetest.At("t", 0)), logStart(t, e, enginetest.At("t", 1)); a != 0 || b != 3 {
		t.Errorf("logs start at %d and %d, want 0 and 3", a, b)
	}
}

func TestRetentionContinuesWhileALargeQueueIsRemoved(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t), func(c *queen.Config) { c.RetentionEvery = time.Hour })
	enginetest.CreateTopic(t, e, "deleted", 1)
	expiredSegments(t, e, enginetest.At("deleted", 0), maintenance.SweepRoundRowsMax)
	enginetest.Query[int64](t, e.DB, `UPDATE queues SET deleted_at = now() RETURNING id`)
	removed := func() bool { return enginetest.Query[bool](t, e.DB, `SELECT NOT EXISTS (SELECT FROM queues)`) }
	if err := e.Retention.RetainOnce(t.Context()); err != nil {
		t.Fatal(err)
	}
	if removed() {
		t.Fatal("one round removed the whole queue; all other retention waits for that")
	}

	// The next rounds follow at once, not in an hour.
	e.StartTasks("retention")
	poll.Until(t, "the removal", removed)
}
