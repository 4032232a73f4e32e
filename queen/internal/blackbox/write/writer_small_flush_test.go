package write_test

import (
	"fmt"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/writer"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// Calls that hang do not hold up small bundles of other partitions. A trigger blocks them, because
// a flush whose partition is locked leaves its bundle at once.
func TestSmallBundlesDoNotWaitForStuckOnes(t *testing.T) {
	t.Parallel()
	cfg := storetest.IsolatedConfig(t)
	cfg.LockTimeout, cfg.StatementTimeout = time.Minute, 2*time.Minute
	db := storetest.OpenConfig(t, cfg)
	e := enginetest.Open(t, db, func(c *queen.Config) { c.CallTimeout = 3 * time.Minute })
	enginetest.CreateTopic(t, e, "t", writer.LingerInFlight+1)
	for p := range int32(writer.LingerInFlight + 1) {
		enginetest.AppendBatch(t, e, enginetest.At("t", p), enginetest.KafkaBatch(t, 1)) // warms the caches
	}
	pool := storetest.Pool(t, db)
	if _, err := pool.Exec(t.Context(), `
		CREATE FUNCTION hang() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_advisory_xact_lock(7, NEW.partition_id::int); RETURN NEW; END $$;
		CREATE TRIGGER hang BEFORE INSERT ON log_segments FOR EACH ROW EXECUTE FUNCTION hang()`); err != nil {
		t.Fatal(err)
	}
	tx, err := pool.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = tx.Rollback(t.Context()) }()
	if _, err := tx.Exec(t.Context(), `SELECT pg_advisory_xact_lock(7, id::int) FROM log_partitions WHERE number < $1`, writer.LingerInFlight); err != nil {
		t.Fatal(err)
	}
	awaitCalls := func(n int) {
		poll.Until(t, fmt.Sprint(n, " calls in flight"), func() bool { return e.Writer.InFlight() == n })
	}
	awaitCalls(0) // a call ends after its response, and must not be taken for the next
	var stuck []*queentype.Pending
	for p := range int32(writer.LingerInFlight) {
		stuck = append(stuck, e.Append(t.Context(), []queentype.AppendItem{{Partition: enginetest.At("t", p), Batch: enginetest.KafkaBatch(t, 1)}})...)
		awaitCalls(int(p) + 1) // each in a call of its own
	}
	if got := enginetest.AppendBatch(t, e, enginetest.At("t", writer.LingerInFlight), enginetest.KafkaBatch(t, 1)); got.BaseOffset != 1 {
		t.Errorf("the batch is at %d", got.BaseOffset)
	}
	awaitCalls(writer.LingerInFlight) // it has not waited for a lock timeout
	for i, p := range stuck {
		select {
		case <-p.Done():
			t.Errorf("append %d was not stuck", i)
		default:
		}
	}
	if err := tx.Rollback(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, p := range stuck {
		if _, err := p.Result(t.Context()); err != nil {
			t.Error(err)
		}
	}
}

// Small bundles do not linger for an isolated flush with a long duplicate search.
func TestSmallBundlesDoNotWaitForProbes(t *testing.T) {
	t.Parallel()
	db := enginetest.OpenNamed(t)
	e := enginetest.Open(t, db, func(c *queen.Config) {
		c.DedupCacheOff, c.ProbeAloneOffsets = true, 1
	})
	push := func(id string) []queentype.Pushed {
		return e.Push(t.Context(), []queentype.Message{{Queue: "q", ID: []byte(id), Value: []byte("x")}})
	}
	for _, id := range []string{"a", "b", "c"} {
		if got := push(id)[0]; got.Err != nil {
			t.Fatal(got.Err)
		}
	}
	tx, err := storetest.Pool(t, db).Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = tx.Rollback(t.Context()) }()
	if _, err := tx.Exec(t.Context(), `SELECT FROM log_partitions FOR UPDATE`); err != nil {
		t.Fatal(err)
	}
	done := make(chan []queentype.Pushed, 1)
	go func() { done <- push("d") }()
	e.UntilBlocked(t)
	inFlight := e.Writer.InFlight()
	if inFlight != 0 {
		t.Errorf("%d bundles count as in flight during an isolated flush", inFlight)
	}
	if err := tx.Rollback(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := (<-done)[0]; got.Err != nil {
		t.Error(got.Err)
	}
	for inFlight = 1; inFlight != 0; {
		inFlight = e.Writer.InFlight()
	}
}
