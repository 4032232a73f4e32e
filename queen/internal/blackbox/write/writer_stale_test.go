//go:build long

package write_test

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/prometheus/client_golang/prometheus"

	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/health"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// A producer's first batch is delayed at one broker, while it sends the next ones to another.
func TestAnOvertakenFirstBatchIsNeverReportedAsStored(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.CreateTopic(t, e, "t", 1)
	send := func(producer int64, sequence int32, fromZero bool) error {
		item := queentype.AppendItem{Partition: enginetest.At("t", 0), Batch: enginetest.IdempotentBatch(t, producer, 0, sequence, 1), StartsAtZero: fromZero}
		return enginetest.ErrorOf(e.Append(t.Context(), []queentype.AppendItem{item})[0].Result(t.Context()))
	}
	for sequence := int32(1); sequence < 8; sequence++ {
		wantErr(t, send(1, sequence, false), nil)
		wantErr(t, send(2, sequence, true), queentype.ErrOutOfOrderSequence)
	}
	wantErr(t, send(1, 0, false), queentype.ErrOutOfOrderSequence)
	for sequence := range int32(8) {
		wantErr(t, send(2, sequence, true), nil)
	}
	wantErr(t, send(2, 0, true), queentype.ErrDuplicateSequence)
	if got := len(enginetest.FetchAll(t, e, "t", "0")); got != 7+8 {
		t.Errorf("%d records are stored", got)
	}
}

// withoutHeartbeat stops a broker's heartbeats, and lets the last one expire.
func withoutHeartbeat(e *enginetest.Broker) (resume func()) {
	resume = e.Brokers.ExpireLease()
	expired := time.Now().Add(-store.BrokerDeadAfter)
	e.Health.Committed(expired, expired)
	return resume
}

// awaitFailedFlush waits until the writer has made another attempt in vain.
func awaitFailedFlush(t *testing.T, e *enginetest.Broker) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(e.Writer.FlushFailures())
	failures := func() float64 {
		families, err := registry.Gather()
		wantErr(t, err, nil)
		return families[0].GetMetric()[0].GetCounter().GetValue()
	}
	before := failures()
	poll.Until(t, "a flush waits for the heartbeat", func() bool { return failures() > before })
}

// Without a synchronous standby, heartbeats do not commit. Each retry of a producer must not add a copy.
func TestRetriesWithoutAHeartbeatAddNoCopies(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.CreateTopic(t, e, "t", 1)
	items := []queentype.AppendItem{{Partition: enginetest.At("t", 0), Batch: enginetest.KafkaBatch(t, 10)}}
	enginetest.AppendBatch(t, e, items[0].Partition, enginetest.KafkaBatch(t, 1))
	resume := withoutHeartbeat(e)
	for range 3 {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		items[0].Halt = new(atomic.Bool)
		if _, err := e.Append(ctx, items)[0].Result(ctx); err == nil {
			t.Error("a batch was stored without a heartbeat")
		}
		if got := e.Push(ctx, []queentype.Message{{Queue: "t", Value: []byte("1")}}); got[0].Err == nil {
			t.Error("a message was stored without a heartbeat")
		}
		cancel()
	}
	last := e.Append(t.Context(), []queentype.AppendItem{{Partition: items[0].Partition, Batch: enginetest.IdempotentBatch(t, 1, 0, 0, 1)}})[0]
	awaitFailedFlush(t, e)
	resume()
	if got, err := last.Result(t.Context()); err != nil || got.BaseOffset != 1 {
		t.Errorf("the idempotent batch got offset %d, %v", got.BaseOffset, err)
	}
}

func TestBatchesWaitForAHeartbeatInOrderUnlessAnEarlierOneHasFailed(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.CreateTopic(t, e, "t", 1)
	enginetest.AppendBatch(t, e, enginetest.At("t", 0), enginetest.KafkaBatch(t, 1))
	start := func(ctx context.Context, halt *atomic.Bool) *queentype.Pending {
		return e.Append(ctx, []queentype.AppendItem{{Partition: enginetest.At("t", 0), Batch: enginetest.KafkaBatch(t, 1), Halt: halt}})[0]
	}
	resume := withoutHeartbeat(e)
	var patient, hasty atomic.Bool
	disconnected, disconnect := context.WithCancel(t.Context())
	stored := []*queentype.Pending{start(t.Context(), &patient), start(disconnected, nil)} // the second has acks=0
	disconnect()
	short, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	refused := []*queentype.Pending{start(short, &hasty), start(t.Context(), &hasty)}
	<-short.Done()
	awaitFailedFlush(t, e)
	stored = append(stored, start(t.Context(), &patient))
	resume()
	for i, p := range stored {
		if got, err := p.Result(t.Context()); err != nil || got.BaseOffset != int64(1+i) {
			t.Errorf("batch %d got offset %d, %v", i, got.BaseOffset, err)
		}
	}
	for _, p := range append(refused, start(t.Context(), &hasty)) {
		wantErr(t, enginetest.ErrorOf(p.Result(t.Context())), queentype.ErrUnavailable)
	}
}

// The broker that has forwarded a request may have told its client to retry by now.
func TestSQLRefusesAForwardedWriteAfterItsLease(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t), func(c *queen.Config) { c.WriteTimeout = time.Second })
	enginetest.PushOne(t, e, "q", "first")
	ctx := health.WithLease(t.Context(), func() time.Time { return time.Now().Add(-time.Millisecond) })
	late := enginetest.Msg("q", "", "late", "1")
	wantErr(t, e.Push(ctx, []queentype.Message{late})[0].Err, queentype.ErrUnavailable)
	wantErr(t, enginetest.ErrorOf(e.Transact(ctx, queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(late)}})), queentype.ErrUnavailable)
}

// A trigger makes each heartbeat take longer than a heartbeat lasts.
func TestWritesAreSentHoweverSlowTheHeartbeatsCommit(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	e.Exec(`CREATE FUNCTION slow_commit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(5.5); RETURN NULL; END'`)
	e.Exec(`CREATE TRIGGER slow_commit AFTER UPDATE ON broker_beats FOR EACH ROW WHEN (NEW.beats > OLD.beats) EXECUTE FUNCTION slow_commit()`)
	poll.Until(t, "a slow heartbeat commits", func() bool { return e.Health.Now().CommitTime > store.BrokerDeadAfter })
	ctx, cancel := enginetest.ContextWithTimeout()
	defer cancel()
	wantErr(t, e.Push(ctx, []queentype.Message{enginetest.Msg("q", "", "slow", "1")})[0].Err, nil)
}

func TestAWriteFromBeforeACutOffIsNotSentAfterwards(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	other, e := enginetest.Open(t, db), enginetest.Open(t, storetest.Open(t, db))
	enginetest.CreateTopic(t, other, "t", 1)
	resume := withoutHeartbeat(e)
	stale := e.Append(t.Context(), []queentype.AppendItem{{Partition: enginetest.At("t", 0), Batch: enginetest.IdempotentBatch(t, 1, 0, 0, 1)}})[0]
	term := e.Term()
	e.Health.Committed(time.Now().Add(-store.BrokerDeadAfter), time.Now().Add(time.Hour)) // the host was suspended
	if now := e.Health.Now(); now.Cause != health.Paused || term.Err() == nil {
		t.Errorf("the state is %+v, and the term has ended with %v", now.Status, term.Err())
	}
	resume()
	poll.NoError(t, "the broker rejoins", func() error { return e.Ready(t.Context()) })
	wantErr(t, enginetest.ErrorOf(stale.Result(t.Context())), queentype.ErrUnavailable)
	if got := enginetest.AppendBatch(t, e, enginetest.At("t", 0), enginetest.KafkaBatch(t, 1)); got.BaseOffset != 0 {
		t.Errorf("the first write of the new term got offset %d", got.BaseOffset)
	}
}

// The broker takes its heartbeat for fresh, but by the database's clock it has expired.
func TestSQLRefusesTheWritesOfADroppedBroker(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	enginetest.PushOne(t, enginetest.Open(t, db), "q", "first")
	e := enginetest.Open(t, storetest.Open(t, db), func(c *queen.Config) { c.WriteTimeout = time.Second })
	defer e.Brokers.ExpireLease()()
	ctx := t.Context()
	push := func(partition, id string) func() error {
		return func() error { return e.Push(ctx, []queentype.Message{enginetest.Msg("q", partition, id, "1")})[0].Err }
	}
	for name, write := range map[string]func() error{
		"a push":                    push("", "second"),
		"a push of a duplicate":     push("", "first"),
		"a push to a new partition": push("new", uuid.NewString()),
		"a transaction": func() error {
			return enginetest.ErrorOf(e.Transact(ctx, queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(enginetest.Msg("q", "", "third", "1"))}}))
		},
		"a put": func() error {
			return enginetest.ErrorOf(e.KV(ctx, []queentype.KVOp{{Op: queentype.KVPut, NS: "n", Key: "k", Value: json.RawMessage("1"), Forever: true}}))
		},
		"a timer": func() error {
			return enginetest.ErrorOf(e.Timers(ctx, []queentype.TimerOp{{Queue: "q", Key: "k", Payload: json.RawMessage("1")}}))
		},
	} {
		e.Health.Committed(time.Now(), time.Now().Add(-time.Minute))
		if err := write(); !errors.Is(err, queentype.ErrUnavailable) || !strings.Contains(dbcall.Cause(err).Error(), "55006") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// Otherwise a write that waits for a connection as long as a heartbeat lasts would be refused every time.
func TestAWritesDeadlineIsReadOnceItHasAConnection(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	defer e.Brokers.ExpireLease()()
	e.Health.Committed(time.Now().Add(time.Hour), time.Now().Add(-time.Minute)) // fresh by the broker's clock alone
	ctx, err := e.Health.Fence(t.Context(), func() time.Time { return time.Time{} })
	wantErr(t, err, nil)
	wantErr(t, enginetest.ErrorOf(e.DB.KV(ctx, uuid.New(), false, []store.KVOp{})), store.ErrUnavailable)
	e.Health.Committed(time.Now(), time.Now().Add(time.Hour))
	wantErr(t, enginetest.ErrorOf(e.DB.KV(ctx, uuid.New(), false, []store.KVOp{})), nil)
}

func TestAFullDiskIsReportedBeforeTheRequestEnds(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t), func(c *queen.Config) { c.WriteTimeout = 0 })
	enginetest.PushOne(t, e.Broker, "q", "first")
	e.Exec(`CREATE FUNCTION full_disk() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN RAISE disk_full; END$$`)
	e.Exec(`CREATE TRIGGER full_disk BEFORE INSERT ON log_segments FOR EACH ROW EXECUTE FUNCTION full_disk()`)
	ctx, cancel := enginetest.ContextWithTimeout()
	defer cancel()
	wantErr(t, e.Push(ctx, []queentype.Message{enginetest.Msg("q", "", "second", "1")})[0].Err, queentype.ErrStorageFull)
}

// Each locked partition keeps a flush waiting, and there are fewer flushers and isolated slots.
func TestLockedPartitionsTakeTurnsWithTheirFlushes(t *testing.T) {
	t.Parallel()
	cfg := storetest.IsolatedConfig(t)
	cfg.LockTimeout = 300 * time.Millisecond
	e := enginetest.Open(t, storetest.OpenConfig(t, cfg), func(c *queen.Config) { c.WriteTimeout, c.Flushers = time.Hour, 2 })
	const partitions = 3
	enginetest.CreateTopic(t, e, "t", partitions)
	noFastPath := queentype.OptionsPatch{Merge: true, DedupWindowSeconds: new(60), DedupQueueWide: new(true)}
	wantErr(t, enginetest.ErrorOf(e.Configure(t.Context(), "t", noFastPath)), nil)
	awaited := func(tx pgx.Tx) (found bool) {
		wantErr(t, tx.QueryRow(t.Context(), `SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted AND transactionid = pg_current_xact_id()::xid)`).Scan(&found), nil)
		return found
	}
	var locks []pgx.Tx
	for number := range int32(partitions) {
		tx, err := storetest.Pool(t, e.DB).Begin(t.Context())
		wantErr(t, err, nil)
		t.Cleanup(func() { _ = tx.Rollback(context.Background()) })
		wantErr(t, enginetest.ErrorOf(tx.Exec(t.Context(), `SELECT FROM log_partitions WHERE number = $1 FOR UPDATE`, number)), nil)
		name := strconv.Itoa(int(number))
		go e.Push(t.Context(), []queentype.Message{enginetest.Msg("t", name, name, "1")})
		poll.Until(t, "the flush waits for the lock", func() bool { return awaited(tx) })
		locks = append(locks, tx)
	}
	poll.Until(t, "each flush has had another turn", func() bool {
		locks = slices.DeleteFunc(locks, awaited)
		return len(locks) == 0
	})
}
