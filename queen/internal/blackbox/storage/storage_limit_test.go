//go:build long

package storage_test

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

const testLimit, unlimited = 32 << 20, queen.StorageUnlimited

// limited is a cluster with a storage limit.
type limited struct {
	*testing.T
	*enginetest.Broker
	brokers []*enginetest.Broker
	sql     *pgxpool.Pool
}

// limitTasks measure the storage, and free it.
var limitTasks = []string{"storage_limit", "storage_vacuum", "storage_idle_groups", "retention", "trimming", "catalog", "timers", "outbox"}

func withLimit(bytes int64) func(*queen.Config) {
	return func(c *queen.Config) { c.StorageBytesMax, c.RetentionEvery = bytes, 50*time.Millisecond }
}

// compacted removes the free space that an earlier test has left in a database. It would count in the size of the files.
func compacted(t *testing.T, db *store.DB) *store.DB {
	const sql = "SELECT string_agg(oid::regclass::text, ', ') FROM pg_class WHERE relnamespace = current_schema()::regnamespace AND relkind = 'r'"
	pool := storetest.Pool(t, db)
	defer pool.Close()
	if _, err := pool.Exec(t.Context(), "VACUUM FULL "+enginetest.Query[string](t, db, sql)); err != nil {
		t.Fatal(err)
	}
	return db
}

// openLimited starts one broker for each limit.
func openLimited(t *testing.T, db *store.DB, limits ...int64) limited {
	l := limited{T: t, sql: storetest.Pool(t, db)}
	for _, bytes := range limits {
		l.brokers = append(l.brokers, enginetest.Open(t, storetest.Open(t, db), withLimit(bytes)).StartTasks(limitTasks...))
	}
	l.Broker = l.brokers[0]
	return l
}

func noise(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b)
	return b
}

func jsonNoise(n int) []byte { return []byte(`"` + hex.EncodeToString(noise(n/2)) + `"`) }

func produce(ctx context.Context, e *enginetest.Broker, topic string, partition, bytes int) error {
	batch, _ := segment.AppendNative(nil, []*queentype.Message{{Value: noise(bytes)}}, time.Now(), 1<<20)
	_, err := e.Append(ctx, []queentype.AppendItem{{Partition: enginetest.At(topic, int32(partition)), Batch: batch}})[0].Result(ctx)
	return err
}

func (l limited) push(queue string, bytes int) error {
	return l.Push(l.Context(), []queentype.Message{{Queue: queue, Value: noise(bytes)}})[0].Err
}

func (l limited) put(key string, bytes int) error {
	return enginetest.ErrorOf(l.KV(l.Context(), []queentype.KVOp{{Op: queentype.KVPut, NS: "n", Key: key, Value: jsonNoise(bytes), Forever: true}}))
}

func (l limited) sqlPush(queue string, bytes int) error {
	return l.exec("SELECT push_bytes($1, $2)", queue, noise(bytes))
}

// exec returns SQLSTATE 53100 as ErrStorageFull.
func (l limited) exec(sql string, args ...any) error {
	_, err := l.sql.Exec(l.Context(), sql, args...)
	if pe, ok := errors.AsType[*pgconn.PgError](err); ok && pe.Code == "53100" {
		return fmt.Errorf("%w: %s", queentype.ErrStorageFull, pe.Message)
	}
	return err
}

// flood writes at every broker until each writer is refused, and returns how many writes were stored.
func (l limited) flood(writers int, write func(e *enginetest.Broker, writer int) error) int {
	l.Helper()
	var stored atomic.Int64
	var wg sync.WaitGroup
	for _, e := range l.brokers {
		for writer := range writers {
			wg.Go(func() {
				err := write(e, writer)
				for ; err == nil && stored.Add(1) < 1_000_000 && (stored.Load()%64 > 0 || l.files() < 4*testLimit); err = write(e, writer) {
				}
				if !refusedForSpace(err) {
					l.Errorf("the writes ended with %v, and the files have %d bytes", err, l.files())
				}
			})
		}
	}
	wg.Wait()
	return int(stored.Load())
}

func refusedForSpace(err error) bool { return errors.Is(err, queentype.ErrStorageFull) }

func (l limited) floodTopic(topic string) int {
	l.Helper()
	return l.flood(4, func(e *enginetest.Broker, writer int) error { return produce(l.Context(), e, topic, writer, 100<<10) })
}

// files returns the size of the schema's tables, as an operator would measure it.
func (l limited) files() (bytes int64) {
	const sql = "SELECT sum(pg_total_relation_size(oid))::bigint FROM pg_class WHERE relnamespace = current_schema()::regnamespace AND relkind = 'r'"
	if err := l.sql.QueryRow(l.Context(), sql).Scan(&bytes); err != nil {
		l.Error(err)
	}
	return bytes
}

func (l limited) wantFilesBetween(low, high float64) {
	l.Helper()
	if share := float64(l.files()) / testLimit; share < low || share > high {
		l.Errorf("the files take %.2f of the limit, want %.2f to %.2f", share, low, high)
	}
}

// untilUse waits for a stored measurement that passes ok. Without a limit, that is the zero value.
func (l limited) untilUse(what string, ok func(store.StorageUse) bool) (use store.StorageUse) {
	l.Helper()
	poll.Until(l.T, what, func() bool {
		health, err := l.DB.Health(l.Context())
		use = store.StorageUse{}
		if health.Storage != nil {
			use = *health.Storage
		}
		return err == nil && ok(use)
	})
	return use
}

// untilUsedBelow vacuums itself, because a broker stops once a quarter of the limit is free.
func (l limited) untilUsedBelow(share float64) {
	l.Helper()
	l.untilUse("the space is free", func(u store.StorageUse) bool {
		return l.DB.Vacuum(l.Context(), "log_segments") == nil && u.MaxBytes > 0 && float64(u.UsedBytes) < share*testLimit
	})
}

func (l limited) must(errs ...error) {
	l.Helper()
	if err := errors.Join(errs...); err != nil {
		l.Fatal(err)
	}
}

func (l limited) wantRefused(text string, errs ...error) {
	l.Helper()
	for i, err := range errs {
		if !refusedForSpace(err) || !strings.Contains(err.Error(), text) {
			l.Errorf("write %d: got %v, want a refusal with %q", i, err, text)
		}
	}
}

// purge deletes a share of each of the four partitions of a topic.
func (l limited) purge(topic string, share float64) {
	l.Helper()
	l.must(enginetest.ErrorOf(l.sql.Exec(l.Context(), storetest.SQL(`
		SELECT log_start_raise(p.id, ((SELECT max(end_offset) + 1 FROM log_segments WHERE partition_id = p.id) * $2::float8)::bigint)
		  FROM log_partitions p JOIN queues q ON q.id = p.queue_id WHERE q.name = $1`), topic, share)))
}

func TestTheLargestQueueIsRefusedFirstAndResumes(t *testing.T) {
	t.Parallel()
	l := openLimited(t, compacted(t, storetest.Isolated(t)), testLimit, testLimit, testLimit)
	ctx := t.Context()
	enginetest.CreateTopic(t, l.Broker, "runaway", 4)
	enginetest.CreateTopic(t, l.Broker, "orders", 1)
	stored := l.floodTopic("runaway")
	l.wantFilesBetween(0.8, 1)
	use := l.untilUse("the refusal is reported", func(u store.StorageUse) bool { return u.Refusing })
	if top := use.Largest[0]; use.Full || top.Queue != "runaway" || !top.Refused || top.Bytes < int64(stored)*90<<10 || top.Bytes > use.UsedBytes {
		t.Errorf("after %d batches: %+v", stored, use)
	}
	if rows := enginetest.Query[int](t, l.DB, "SELECT sum(records)::int FROM log_segments"); rows != stored {
		t.Errorf("the log has %d records, but %d were acknowledged", rows, stored)
	}

	message, timer := enginetest.Msg("runaway", "", "", "1"), queentype.TimerOp{Queue: "runaway", Key: "k", Payload: []byte("1"), Delay: time.Hour}
	l.wantRefused(`queue "runaway" is among the largest`, produce(ctx, l.Broker, "runaway", 0, 1), l.push("runaway", 1),
		enginetest.ErrorOf(l.Timers(ctx, []queentype.TimerOp{timer})),
		enginetest.ErrorOf(l.Transact(ctx, queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(message)}})))
	for _, e := range l.brokers {
		l.must(produce(ctx, e, "orders", 0, 100))
	}
	l.must(l.push("jobs", 100), l.put("k", 100), l.sqlPush("from-sql", 100))
	if mixed := l.Push(ctx, []queentype.Message{message, enginetest.Msg("jobs", "", "", "1")}); !refusedForSpace(mixed[0].Err) || mixed[1].Err != nil {
		t.Errorf("a push to both queues: %+v", mixed)
	}
	enginetest.UntilStored(t, l.Broker, "from-sql", "Default", 1)
	enginetest.AckAll(t, l.Broker, enginetest.PopBatch(t, l.Broker, queentype.PopRequest{Queue: "runaway", Batch: 1}), queentype.AckCompleted)

	// The deleted records are at the start of the file, so it cannot shrink. Their space must be used again, and no more.
	l.purge("runaway", 0.5)
	poll.Until(t, "a broker has vacuumed", func() bool { return l.push("runaway", 1) == nil })
	l.untilUsedBelow(0.6)
	for _, e := range l.brokers {
		poll.Until(t, "writes resume", func() bool { return produce(ctx, e, "runaway", 0, 1) == nil })
	}
	if again := l.floodTopic("runaway"); again < stored/3 {
		t.Errorf("%d batches fit after half of %d were deleted", again, stored)
	}
	l.wantFilesBetween(0.8, 1.05)
}

func TestAtTheLimitOnlyNewDataIsRefused(t *testing.T) {
	t.Parallel()
	db := compacted(t, storetest.Isolated(t))
	l := openLimited(t, db, unlimited)
	ctx := t.Context()
	enginetest.CreateTopic(t, l.Broker, "old", 4)
	for i := range testLimit/(900<<10) + 1 {
		l.must(produce(ctx, l.Broker, "old", i%4, 900<<10))
	}
	l.must(l.push("jobs", 1), l.put("k", 10), enginetest.ErrorOf(l.Timers(ctx, []queentype.TimerOp{{Queue: "q", Key: "k", Payload: []byte("1"), Delay: time.Hour}})))
	tx, err := l.sql.Begin(ctx)
	l.must(err)
	defer func() { _ = tx.Rollback(ctx) }()
	l.must(enginetest.ErrorOf(tx.Exec(ctx, "SELECT push('accepted', '1'), schedule('due', 'k', '1', now())")))

	l.must(l.Close(ctx))
	l = openLimited(t, db, testLimit)
	const text = "have reached --max-storage"
	l.wantRefused(text, l.push("new", 1), l.put("k", 10), produce(ctx, l.Broker, "old", 0, 1),
		enginetest.ErrorOf(l.Transact(ctx, queentype.Transaction{KV: []queentype.KVOp{{Op: queentype.KVPut, NS: "n", Key: "k", Value: []byte("1"), Forever: true}}})),
		enginetest.ErrorOf(l.CreateQueue(ctx, queentype.NewQueue{Name: "new", Partitions: 1})),
		enginetest.ErrorOf(l.Configure(ctx, "new", queentype.OptionsPatch{})),
		enginetest.ErrorOf(l.AddPartitions(ctx, "old", 5, false)))
	l.untilUse("the limit is reported", func(u store.StorageUse) bool { return u.Full })
	l.wantRefused(text, l.sqlPush("new", 1), l.exec("SELECT schedule('new', 'k', '1', now())"))
	if a := enginetest.LookUpQueue(t, l.Broker, "new"); a.Err == nil {
		t.Error("a refused write has created its queue")
	}
	if _, err := l.CreateQueue(ctx, queentype.NewQueue{Name: "old", Partitions: 4}); !errors.Is(err, queentype.ErrQueueExists) {
		t.Errorf("declaring a topic again: %v", err)
	}

	l.must(enginetest.ErrorOf(l.CreateQueue(ctx, queentype.NewQueue{Name: "declared", Partitions: 1, IgnoreStorageLimit: true})),
		enginetest.ErrorOf(l.Configure(ctx, "jobs", queentype.OptionsPatch{})))
	l.must(tx.Commit(ctx), enginetest.ErrorOf(l.Timers(ctx, []queentype.TimerOp{{Queue: "q", Key: "k", Cancel: true}})),
		enginetest.ErrorOf(l.KV(ctx, []queentype.KVOp{{Op: queentype.KVDelete, NS: "n", Key: "k"}})))
	enginetest.UntilStored(t, l.Broker, "accepted", "Default", 1)
	enginetest.UntilStored(t, l.Broker, "due", "Default", 1)
	job := enginetest.PopBatch(t, l.Broker, queentype.PopRequest{Queue: "jobs", Batch: 1})
	withResult := queentype.Ack{TransactionID: job.Messages[0].TransactionID, PartitionID: job.PartitionID, LeaseID: job.LeaseID, Status: queentype.AckCompleted, Result: []byte("1")}
	l.wantRefused(text, l.Ack(ctx, []queentype.Ack{withResult})[0].Err, l.exec("SELECT complete($1, $2, $3, '1')", job.LeaseID.String(), job.PartitionID, job.Messages[0].Offset))
	enginetest.AckAll(t, l.Broker, job, queentype.AckCompleted)
	l.must(enginetest.ErrorOf(l.DeleteQueue(ctx, queentype.QueueRef{Name: "old"})))
	poll.Until(t, "writes resume", func() bool { return l.push("new", 1) == nil && l.sqlPush("new", 1) == nil })
}

func TestTheLowestStorageLimitOfTheRunningBrokersApplies(t *testing.T) {
	t.Parallel()
	l := openLimited(t, compacted(t, storetest.Isolated(t)), unlimited, 2*testLimit, testLimit)
	l.untilUse("the lowest applies", func(u store.StorageUse) bool { return u.MaxBytes == testLimit })
	for _, e := range l.brokers {
		poll.Until(t, "each broker has a limit", e.StorageLimit.Limited)
	}
	enginetest.CreateTopic(t, l.Broker, "runaway", 4)
	l.floodTopic("runaway")
	l.wantFilesBetween(0.8, 1.1)
	l.must(l.brokers[2].Close(t.Context()))
	l.untilUse("the other applies", func(u store.StorageUse) bool { return u.MaxBytes == 2*testLimit && !u.Refusing })
	poll.Until(t, "writes resume", func() bool { return l.push("runaway", 1) == nil })
	l.must(l.brokers[1].Close(t.Context()))
	poll.Until(t, "none applies", func() bool { return !l.StorageLimit.Limited() })
	l.untilUse("none is reported", func(u store.StorageUse) bool { return u.MaxBytes == 0 })
}

// Each writer fills other tables than the log's TOAST table.
func TestEveryKindOfRunawayIsRefusedBeforeOthers(t *testing.T) {
	t.Parallel()
	var serial atomic.Int64
	name := func() string { return fmt.Sprint(serial.Add(1)) }
	pushMany := func(l limited, of func() queentype.Message) error {
		msgs := make([]queentype.Message, 50)
		for i := range msgs {
			msgs[i] = of()
		}
		return l.Push(l.Context(), msgs)[0].Err
	}
	for kind, write := range map[string]func(limited) error{
		"keys": func(l limited) error { return l.put(name(), 50<<10) },
		"small rows": func(l limited) error {
			return pushMany(l, func() queentype.Message {
				return queentype.Message{Queue: "runaway", Partition: name(), Value: noise(1000)}
			})
		},
	} {
		t.Run(kind, func(t *testing.T) {
			l := openLimited(t, compacted(t, storetest.Isolated(t)), testLimit)
			l.flood(2, func(*enginetest.Broker, int) error { return write(l) })
			l.wantFilesBetween(0.75, 1)
			l.must(l.push("jobs", 100), l.sqlPush("jobs", 100))
		})
	}
}

// The key-value store cannot reuse the space of deleted records.
func TestFilesOutgrowTheLimitOnlyALittleWhenFreeSpaceIsInAnotherTable(t *testing.T) {
	t.Parallel()
	l := openLimited(t, compacted(t, storetest.Isolated(t)), testLimit)
	enginetest.CreateTopic(t, l.Broker, "runaway", 4)
	stored := l.floodTopic("runaway")
	l.must(l.push("last", 10<<10)) // the file cannot shrink past it
	l.purge("runaway", 1)
	// A session reports its deletions late. If vacuum has removed the rows by then, they count as dead until the next one.
	poll.Until(t, "PostgreSQL has counted the deletions", func() bool {
		var chunks int
		l.must(l.sql.QueryRow(t.Context(), "SELECT pg_stat_get_tuples_deleted(reltoastrelid) FROM pg_class WHERE oid = 'log_segments'::regclass").Scan(&chunks))
		return chunks >= stored*50 // of 2 KiB each
	})
	l.untilUsedBelow(0.25)
	var serial atomic.Int64
	for range 3 { // a restart allows no more
		l.flood(1, func(*enginetest.Broker, int) error { return l.put(fmt.Sprint(serial.Add(1)), 50<<10) })
		l.untilUse("the refusal is stored", func(u store.StorageUse) bool { return u.Refusing })
		l.must(l.Close(t.Context()))
		l = openLimited(t, l.DB, testLimit)
	}
	l.wantFilesBetween(0.9, 1.2)
	l.must(l.push("jobs", 100), l.sqlPush("jobs", 100))
}

func TestSQLClientsAreLimitedByQueueAndWithoutABroker(t *testing.T) {
	t.Parallel()
	l := openLimited(t, compacted(t, storetest.Isolated(t)), testLimit)
	enginetest.CreateTopic(t, l.Broker, "runaway", 4)
	l.floodTopic("runaway")
	l.untilUse("brokers refuse the topic", func(u store.StorageUse) bool { return u.Refusing })
	l.must(l.sqlPush("runaway", 20<<10))
	var err error
	for full := false; err == nil && !full; { // SQL clients have no allowance, so each step waits for a measurement
		before := time.Now()
		for i := 0; i < 8 && err == nil; i++ {
			err = l.sqlPush("runaway", 20<<10)
		}
		if err == nil {
			full = l.untilUse("the next measurement", func(u store.StorageUse) bool { return u.MeasuredAt.After(before) }).Full
		}
	}
	l.wantRefused(`queue "runaway" is among the largest`, err)
	l.must(l.sqlPush("jobs", 1), l.Close(t.Context()))

	storetest.NewClock(t, l.DB).Advance(time.Minute)
	if stored := l.flood(1, func(*enginetest.Broker, int) error { return l.sqlPush("jobs", 100<<10) }); stored == 0 {
		t.Error("the space that was left is refused")
	}
	l.wantFilesBetween(0.9, 1.05)
}

func TestAStorageLimitFailsNoSerializableTransaction(t *testing.T) {
	t.Parallel()
	l := openLimited(t, compacted(t, storetest.Isolated(t)), testLimit)
	ctx, before := t.Context(), l.untilUse("the limit is stored", func(u store.StorageUse) bool { return u.MaxBytes > 0 })
	var open []pgx.Tx
	for range 3 {
		tx, err := l.sql.BeginTx(ctx, pgx.TxOptions{IsoLevel: pgx.Serializable})
		l.must(err)
		defer func() { _ = tx.Rollback(ctx) }()
		l.must(enginetest.ErrorOf(tx.Exec(ctx, "SELECT push('q', '1')")), l.push("other", 500<<10))
		open, before = append(open, tx), l.untilUse("the row changes", func(u store.StorageUse) bool { return u.MeasuredAt.After(before.MeasuredAt) })
	}
	for _, tx := range open {
		l.must(enginetest.ErrorOf(tx.Exec(ctx, "SELECT push('q', '2')")), tx.Commit(ctx))
	}
}

func TestRepeatingTimerWaitsAtTheStorageLimit(t *testing.T) {
	t.Parallel()
	db := compacted(t, storetest.Isolated(t))
	l := openLimited(t, db, unlimited)
	declare := func(payload string) error {
		return enginetest.ErrorOf(l.Timers(t.Context(), []queentype.TimerOp{{Queue: "q", Key: "k", Payload: []byte(payload), Every: time.Hour}}))
	}
	enginetest.CreateTopic(t, l.Broker, "old", 1)
	for range testLimit/(900<<10) + 1 {
		l.must(produce(t.Context(), l.Broker, "old", 0, 900<<10))
	}
	l.must(declare("1"), l.Close(t.Context()))

	l = openLimited(t, db, testLimit)
	l.untilUse("the limit is reported", func(u store.StorageUse) bool { return u.Full })
	l.wantRefused("have reached --max-storage", declare("2"))
	l.must(declare("1"), l.exec("UPDATE timers SET keyed_due_at = now()"))
	poll.Until(t, "the timer shows why it waits", func() bool {
		return enginetest.Query[bool](t, db, "SELECT EXISTS (SELECT FROM timer_info WHERE last_error LIKE '%--max-storage%')")
	})
	l.must(enginetest.ErrorOf(l.DeleteQueue(t.Context(), queentype.QueueRef{Name: "old"})))
	enginetest.UntilStored(t, l.Broker, "q", "Default", 1)
}

func TestTimersLeaveSpaceForTheirMessages(t *testing.T) {
	t.Parallel()
	l := openLimited(t, compacted(t, storetest.Isolated(t)), testLimit)
	var serial atomic.Int64
	stored := l.flood(2, func(e *enginetest.Broker, _ int) error {
		timer := queentype.TimerOp{Queue: "runaway", Key: fmt.Sprint(serial.Add(1)), Payload: noise(50 << 10), Delay: time.Hour}
		return enginetest.ErrorOf(e.Timers(t.Context(), []queentype.TimerOp{timer}))
	})
	l.must(l.push("jobs", 100), enginetest.ErrorOf(l.sql.Exec(t.Context(), "UPDATE timers SET due_at = now()")))
	poll.Until(t, "all have fired", func() bool {
		l.wantFilesBetween(0.35, 1.05)
		l.must(l.put("small", 10))
		return enginetest.Query[int](t, l.DB, "SELECT sum(records)::int FROM log_segments") == stored+1
	})
}

// The writes need several measurements, and the import alone is larger than the allowance.
func TestWritesPassALockedTableAndTheirOwnSize(t *testing.T) {
	t.Parallel()
	cfg := storetest.IsolatedConfig(t)
	cfg.LockTimeout = 2 * time.Second // as in production: retention waits for the table on a connection that the measurement needs
	l := openLimited(t, storetest.OpenConfig(t, cfg), testLimit)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute) // a test broker lets a write wait for an hour
	defer cancel()
	enginetest.CreateTopic(t, l.Broker, "t", 8)
	l.must(produce(ctx, l.Broker, "t", 0, 1))
	lock, err := l.sql.Begin(ctx)
	l.must(err)
	defer func() { _ = lock.Rollback(ctx) }()
	l.must(enginetest.ErrorOf(lock.Exec(ctx, "SET LOCAL idle_in_transaction_session_timeout = 0; LOCK TABLE kv")))
	for range 20 {
		l.must(produce(ctx, l.Broker, "t", 0, 900<<10))
	}
	var items []queentype.ImportItem
	for i := range 8 {
		batch, _ := segment.AppendNative(nil, []*queentype.Message{{Value: noise(900 << 10)}}, time.Now(), 1<<20)
		items = append(items, queentype.ImportItem{Partition: enginetest.At("t", int32(i)), Batches: batch})
	}
	l.must(enginetest.ErrorOf(l.Import(ctx, items)))
}

func TestSeveralRunawaysLeaveSpaceForSmallQueues(t *testing.T) {
	t.Parallel()
	cfg := storetest.IsolatedConfig(t)
	cfg.WriteConns = 1 // for concurrent writers, PostgreSQL extends a file by up to 2 % of this limit at once
	l := openLimited(t, compacted(t, storetest.OpenConfig(t, cfg)), testLimit)
	const runaways = 10
	for i := range runaways {
		enginetest.CreateTopic(t, l.Broker, fmt.Sprint(i), 1)
	}
	l.flood(runaways, func(e *enginetest.Broker, writer int) error {
		return produce(t.Context(), e, fmt.Sprint(writer), 0, 20<<10)
	})
	l.wantFilesBetween(0.9, 0.98)
	l.must(l.push("jobs", 100), l.sqlPush("jobs", 100))
}

func TestSamplesResumeAfterALock(t *testing.T) {
	t.Parallel()
	cfg := storetest.IsolatedConfig(t)
	cfg.LockTimeout = 500 * time.Millisecond
	l := openLimited(t, compacted(t, storetest.OpenConfig(t, cfg)), testLimit)
	enginetest.CreateTopic(t, l.Broker, "runaway", 4)
	l.must(produce(t.Context(), l.Broker, "runaway", 0, 300<<10))
	lock, err := l.sql.Begin(t.Context())
	l.must(err)
	defer func() { _ = lock.Rollback(t.Context()) }()
	l.must(enginetest.ErrorOf(lock.Exec(t.Context(), "SET LOCAL idle_in_transaction_session_timeout = 0; LOCK TABLE log_partitions")))
	for i := range 45 { // more than an allowance
		l.must(l.put(fmt.Sprint(i), 200<<10))
	}
	l.must(lock.Rollback(t.Context()))
	l.floodTopic("runaway")
	l.wantFilesBetween(0.8, 1)
	l.must(l.push("jobs", 100))
}

func TestARefusalNamesTheGroupThatKeepsCompletedMessages(t *testing.T) {
	t.Parallel()
	db := compacted(t, storetest.Isolated(t))
	l := openLimited(t, db, testLimit)
	enginetest.CreateTopic(t, l.Broker, "jobs", 4)
	if _, err := l.Configure(t.Context(), "jobs", queentype.OptionsPatch{Merge: true, DeleteCompleted: new(true)}); err != nil {
		t.Fatal(err)
	}
	enginetest.PopBatch(t, l.Broker, queentype.PopRequest{Queue: "jobs", Group: "forgotten"})
	l.floodTopic("jobs")
	enginetest.PopBatch(t, l.Broker, queentype.PopRequest{Queue: "jobs", AutoAck: true, Batch: 2})
	l.flood(1, func(*enginetest.Broker, int) error { return l.sqlPush("jobs", 100<<10) })
	enginetest.Query[int](t, db, `WITH old AS (
		UPDATE log_segments SET created_at = created_at - interval '1h' WHERE base_offset < 2) SELECT 0`)
	const advice = `group "forgotten" has not read queue "jobs" for 1h`
	const command = "run: queen group delete forgotten --queue jobs --yes"
	poll.Until(t, "a broker names the group", func() bool {
		text := fmt.Sprint(l.push("jobs", 10))
		return strings.Contains(text, advice) && strings.HasSuffix(text, command)
	})
	poll.Until(t, "SQL names the group", func() bool {
		_, err := l.sql.Exec(t.Context(), `SELECT push_bytes('jobs', $1)`, noise(100<<10)) // publishing the outbox may have freed some space
		pe, _ := errors.AsType[*pgconn.PgError](err)
		return pe != nil && strings.Contains(pe.Hint, advice) && strings.HasSuffix(pe.Hint, command)
	})
}
