//go:build release

package write_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

const (
	historyRounds = 40  // each adds at least one row to every table that grows with a queue
	rowsReadMax   = 30  // by one scan
	tinyQueues    = 300 // enough for indexes of different depths
)

// pathStatements write, pop or acknowledge. A round of the test runs each of them.
var pathStatements = []string{
	"queue_find", "partition_ensure", "partitions_ensure", "append", "append_fast", "append_one", "window_read", "transaction",
	"outbox_keys", "outbox_read", "outbox_publish", "outbox_publish_one", "timers_call", "timers_due", "timers_fire",
	"txns_add", "txn_offsets", "txn_ends", "cursor_commit", "cursors_commit_fast",
	"subscribe", "unfinished_scan", "feed_read", "segment_read", "claim", "claims_fast", "lease_extend", "leased_spans", "ack", "acks_fast",
	"share_state", "share_apply", "share_apply_one", "unordered_extend", "unordered_leased", "last_attempts",
}

// PostgreSQL takes any index that fits a part of a condition, if it expects one row for that part. A connection
// keeps such a plan while the tables grow.
func TestWritesPopsAndAcksReadFewRowsWhateverTheStatistics(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(*traffic){
		"never analyzed":      func(*traffic) {},
		"analyzed when empty": func(c *traffic) { c.exec(`VACUUM ANALYZE`) },
		"analyzed beside tiny queues": func(c *traffic) {
			c.addTinyQueues()
			c.exec(`VACUUM ANALYZE`)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := storetest.NewServer(t, append(explainSettings, "autovacuum=off")...)
			c := newTraffic(t, server)
			prepare(c)
			c.createQueues()
			for range historyRounds {
				c.round()
			}
			c.exec(`ALTER SYSTEM SET auto_explain.log_min_duration = 0`)
			c.exec(`SELECT pg_reload_conf()`)
			var logged map[string][]executedQuery
			poll.NoError(t, "a plan of each statement", func() error {
				c.round()
				logged = loggedQueries(t, server)
				for _, name := range pathStatements {
					if logged[name] == nil {
						return fmt.Errorf("%s has not run", name)
					}
				}
				return nil
			})
			faults := map[string]bool{}
			for _, name := range pathStatements {
				for _, q := range logged[name] {
					for _, scan := range q.Plan.scans() {
						if fault := c.scanFault(scan); fault != "" {
							faults[fmt.Sprintf("%s %s: %s", name, fault, q)] = true
						}
					}
				}
			}
			for _, fault := range slices.Sorted(maps.Keys(faults)) {
				t.Error(fault)
			}
		})
	}
}

// traffic sends rounds of requests to two brokers. Each round adds to the same queues.
type traffic struct {
	topic
	other        *enginetest.Broker
	pool         *pgxpool.Pool
	firstColumns map[string]string // by index
	producer     *producer
	rounds       int
}

func newTraffic(t *testing.T, server *storetest.Server) *traffic {
	db := storetest.OpenConfig(t, server.Config(t, nil))
	c := &traffic{
		topic: topic{t: t, e: enginetest.Open(t, db).StartTasks("outbox", "timers", "catalog", "lock_expiry", "receipts")},
		other: enginetest.Open(t, storetest.Open(t, db)), pool: storetest.Pool(t, db),
	}
	c.firstColumns = enginetest.Query[map[string]string](t, db, `
		SELECT json_object_agg(i.indexrelid::regclass, pg_get_indexdef(i.indexrelid, 1, false)) FROM pg_index i`)
	return c
}

func (c *traffic) exec(sql string, args ...any) {
	c.t.Helper()
	wantErr(c.t, enginetest.ErrorOf(c.pool.Exec(c.t.Context(), sql, args...)), nil)
}

// scanFault says how a scan grows with its table, or returns "". A plan does not count the index entries that
// it passes over in search of a later column.
func (c *traffic) scanFault(scan executedPlan) string {
	switch {
	case (scan.Rows+scan.Filtered)*scan.Loops > rowsReadMax:
		return fmt.Sprintf("reads over %d rows of %s, by %s %s", rowsReadMax, scan.Table, scan.Index, scan.Cond)
	case scan.Loops > 0 && scan.Cond != "" && !strings.Contains(scan.Cond, c.firstColumns[scan.Index]):
		return fmt.Sprintf("reads all of the index %s for %s", scan.Index, scan.Cond)
	}
	return ""
}

// jobQueue is the options of a queue whose failed jobs stay.
func jobQueue(order string) queentype.OptionsPatch {
	return queentype.OptionsPatch{Merge: true, Order: &order, DedupQueueWide: new(true), RetryDelayMs: new(time.Hour.Milliseconds())}
}

func (c *traffic) configure(queue string, options queentype.OptionsPatch) {
	c.t.Helper()
	wantErr(c.t, enginetest.ErrorOf(c.e.Configure(c.t.Context(), queue, options)), nil)
}

// addTinyQueues gives each table about one row for each queue, partition and group.
func (c *traffic) addTinyQueues() {
	for i := range tinyQueues {
		queue := fmt.Sprint("tiny-", i)
		c.configure(queue, jobQueue([]string{queentype.OrderPartition, queentype.OrderNone}[i%2]))
		c.push(c.e, queentype.Message{Queue: queue, Partition: queue, ID: []byte(queue)})
		c.work(c.e, queentype.PopRequest{Queue: queue, Group: queue}, []queentype.AckStatus{queentype.AckFailed, queentype.AckDead}[i/2%2])
	}
}

func (c *traffic) createQueues() {
	c.configure("ordered", queentype.OptionsPatch{Merge: true, RetryDelayMs: new(int64(0)), RetryLimit: new(1)})
	limited := func(p queentype.OptionsPatch) queentype.OptionsPatch {
		p.MaxRate, p.MaxRatePerPartition, p.MaxLeasedPerPartition = new("1000000/s"), new("1000000/s"), new(1000)
		return p
	}
	c.configure("jobs", limited(jobQueue(queentype.OrderNone)))
	c.configure("customers", limited(jobQueue(queentype.OrderPartition)))
	keyed := jobQueue(queentype.OrderKey)
	keyed.DedupQueueWide, keyed.DedupUntilCompleted, keyed.MaxLeased = new(false), new(true), new(1000)
	c.configure("keyed", keyed)
	c.topic = newTopic(c.t, c.e, func(o *queentype.QueueOptions) { o.DedupSource, o.DedupWindowSeconds = "key", 3600 })
	c.producer = c.topic.producer("p", true)
	// A broker keeps no cache for a short window, because searching it is cheap.
	for _, queue := range []string{"ordered", "jobs", "keyed", "results", c.name} {
		msgs := make([]queentype.Message, 600)
		for i := range msgs {
			id := fmt.Append(nil, "early-", i)
			msgs[i] = queentype.Message{Queue: queue, ID: id, Key: id}
		}
		c.push(c.e, msgs...)
		for left := len(msgs); left > 0; {
			left -= len(enginetest.PopBatch(c.t, c.e, queentype.PopRequest{Queue: queue, Batch: left, AutoAck: true, Wait: time.Minute}).Messages)
		}
	}
}

func (c *traffic) push(e *enginetest.Broker, msgs ...queentype.Message) {
	c.t.Helper()
	for i := range msgs {
		msgs[i].Value = []byte("1")
	}
	for _, pushed := range e.Push(c.t.Context(), msgs) {
		wantErr(c.t, pushed.Err, nil)
	}
}

// work pops one job for each status, and acknowledges it at the broker e.
func (c *traffic) work(e *enginetest.Broker, r queentype.PopRequest, statuses ...queentype.AckStatus) {
	c.t.Helper()
	r.Wait = time.Minute
	for _, status := range statuses {
		popped := enginetest.PopBatch(c.t, c.e, r)
		equal(c.t, "messages from "+r.Queue, len(popped.Messages), "1")
		if e != c.e {
			wantErr(c.t, enginetest.ErrorOf(e.Extend(c.t.Context(), popped.LeaseID, time.Minute)), nil)
		}
		enginetest.AckAll(c.t, e, popped, status)
	}
}

func (c *traffic) round() {
	c.rounds++
	name := fmt.Sprint("round-", c.rounds)
	const completed, failed, dead = queentype.AckCompleted, queentype.AckFailed, queentype.AckDead
	queues := []string{"ordered", "jobs", "keyed"}
	for _, queue := range queues {
		// A UUIDv7 may be an id that a broker has generated, which takes a lookup of its own.
		message := func() queentype.Message {
			id := []byte(uuid.Must(uuid.NewV7()).String())
			return queentype.Message{Queue: queue, ID: id, Key: id}
		}
		first := message()
		c.push(c.e, first)
		c.push(c.e, first, message())
		c.push(c.other, message(), first)
		c.exec(`SELECT push($1, '1', transaction_id => $2::text)`, queue, message().ID)
		enginetest.Schedule(c.t, c.e,
			queentype.TimerOp{Queue: queue, Key: name, Payload: []byte("1")},
			queentype.TimerOp{Queue: queue, Key: name + "-later", Payload: []byte("1"), Delay: time.Hour})
	}
	for _, queue := range queues {
		c.work(c.e, queentype.PopRequest{Queue: queue}, completed, dead, failed, completed)
		c.work(c.other, queentype.PopRequest{Queue: queue}, completed)
	}
	c.work(c.e, queentype.PopRequest{Queue: "ordered"}, completed) // the job that has failed

	for _, queue := range queues {
		c.push(c.e, queentype.Message{Queue: queue, Key: []byte(name)})
		popped := enginetest.PopBatch(c.t, c.e, queentype.PopRequest{Queue: queue, Wait: time.Minute})
		wantErr(c.t, c.e.Ack(c.t.Context(), []queentype.Ack{{
			TransactionID: popped.Messages[0].TransactionID, PartitionID: popped.PartitionID, LeaseID: popped.LeaseID, Status: completed, Result: []byte("1"),
		}})[0].Err, nil)
	}

	c.push(c.e, queentype.Message{Queue: "customers", Partition: name, ID: []byte(name)})
	c.work(c.e, queentype.PopRequest{Queue: "customers", Partition: name}, failed)
	c.push(c.e, queentype.Message{Queue: name})
	c.work(c.e, queentype.PopRequest{Queue: name}, completed)

	c.push(c.e, queentype.Message{Queue: "ordered", ID: []byte(uuid.Must(uuid.NewV7()).String())})
	popped := enginetest.PopBatch(c.t, c.e, queentype.PopRequest{Queue: "ordered", Wait: time.Minute})
	done := enginetest.Transact(c.t, c.e, queentype.Transaction{Operations: []queentype.Operation{
		{Ack: &queentype.Ack{TransactionID: popped.Messages[0].TransactionID, PartitionID: popped.PartitionID, LeaseID: popped.LeaseID, Status: completed}},
		enginetest.PushOp(enginetest.Msg("results", "", name, "1")),
	}})
	wantErr(c.t, done.Err, nil)

	enginetest.AppendBatch(c.t, c.e, c.at(1), enginetest.IdempotentBatch(c.t, int64(1000+c.rounds), 0, 0, 1))
	c.producer.send(0, string([]byte{byte(c.rounds)}))
	wantErr(c.t, c.producer.sendOffset(c.at(1), 1), nil)
	c.producer.end(c.rounds%10 == 0)
	wantErr(c.t, c.append(c.plain(string([]byte{byte(c.rounds)}))), nil) // the same key, mostly after an abort
	for range 2 {
		results, err := c.e.CommitOffsets(c.t.Context(), name, store.Fence{}, []queentype.Cursor{{Partition: c.at(0), Offset: 1, Epoch: -1}})
		wantErr(c.t, err, nil)
		wantErr(c.t, results[0].Err, nil)
	}
}
