//go:build long

package consume_test

import (
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

var deletesIdle = queentype.OptionsPatch{DeleteIdlePartitionsSeconds: new(900), DeleteCompleted: new(true), WorkerGroups: &[]string{"g"}}

func (l orderLog) names() string {
	l.T.Helper()
	return enginetest.Query[string](l.T, l.DB, `SELECT COALESCE(string_agg(name, ' ' ORDER BY name), '') FROM log_partitions`)
}

func (l orderLog) push(partition, id string) queentype.Pushed {
	l.T.Helper()
	got := l.Push(l.T.Context(), []queentype.Message{enginetest.Msg("orders", partition, id, "1")})[0]
	l.Must(got.Err)
	return got
}

func TestOnlyAPartitionThatHoldsNothingIsDeleted(t *testing.T) {
	t.Parallel()
	l := openOrders(t, storetest.Isolated(t))
	l.configure(deletesIdle)
	for _, name := range []string{"done", "unread", "dead", "leased", "sought"} {
		l.push(name, "created")
	}
	take := func(name string) queentype.Popped {
		return l.pop(queentype.PopRequest{Group: "g", Partition: name, Lease: 24 * time.Hour}, 1)[0]
	}
	enginetest.AckAll(t, l.Broker, take("done"), queentype.AckCompleted)
	enginetest.AckAll(t, l.Broker, take("sought"), queentype.AckCompleted)
	enginetest.AckAll(t, l.Broker, take("dead"), queentype.AckDead)
	take("leased")
	l.Must(l.Truncate(t.Context(), []queentype.Truncation{{Partition: enginetest.At("orders", 3), Before: 1}})[0].Err)

	l.pass(59 * time.Minute) // the ids are still in the window
	l.visit()
	l.Want(l.names(), "dead done leased sought unread")
	l.Want(l.push("done", "created").Status, queentype.Duplicate)
	l.Must(enginetest.ErrorOf(l.Seek(t.Context(), "g", "orders", "sought", queentype.SeekTo{})))
	l.pass(2 * time.Minute)
	l.visit()
	l.Want(l.names(), "dead leased sought unread")
	l.pass(15 * time.Minute)
	l.visit()
	l.Want(l.names(), "dead leased unread")
	l.Want(l.Count(`cursors`), 2)
	l.Want(enginetest.Query[int](t, l.DB, `SELECT partitions FROM queue_info`), 3)

	// Pages lead over the gaps.
	var paged []string
	for from, more := 0, true; more; more = from > 0 {
		page, next, err := l.Partitions(t.Context(), "orders", from, 1)
		l.Must(err)
		for _, p := range page {
			paged = append(paged, p.Name)
		}
		from = next
	}
	l.Want(paged, []string{"unread", "dead", "leased"})
	l.Want(enginetest.DepthOf(t, l.Broker, "orders", nil), " unread=1 dead=0 leased=0")
}

func TestReturningNameStartsAboveItsOffsetsAndReachesEveryGroup(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	l, other := openOrders(t, db), openOrders(t, storetest.Open(t, db))
	l.StartTasks("outbox")
	l.push("a", "0")
	other.push("b", "0") // both brokers have listed the partitions
	l.configure(deletesIdle)
	groups := []queentype.PopRequest{{Group: "g"}, {Group: "u", Ordered: new(false)}, {Group: "named", Partition: "a"}}
	next := int64(1)
	for round, write := range []func(id string){
		func(id string) { other.push("a", id) },
		func(id string) {
			enginetest.Transact(t, l.Broker, queentype.Transaction{Operations: []queentype.Operation{
				enginetest.PushOp(enginetest.Msg("orders", "a", id, "1")),
			}})
		},
		func(id string) {
			l.Exec(`SELECT push('orders', '1'::jsonb, partition_name => 'a', transaction_id => $1)`, id)
			poll.Until(t, "the message is published", func() bool { return l.Count(`outbox_pending`) == 0 })
		},
	} {
		for _, r := range groups {
			r.AutoAck = true
			other.pop(r, 10)
		}
		other.pop(queentype.PopRequest{Group: "named", AutoAck: true}, 10)
		l.pass(2 * time.Hour)
		l.visit()
		l.Want(l.names(), "")

		write("0") // the window has passed
		l.Want(l.push("a", "0").Status, queentype.Duplicate)
		l.Want(l.push("a", "1").Offset, next+1)
		for _, r := range groups {
			r.AutoAck = true
			got := other.pop(r, 10)
			if len(got) != 1 || len(got[0].Messages) != 2 || got[0].Messages[0].Offset != next {
				t.Fatalf("round %d: %s got %+v, want two messages from offset %d", round, r.Group, got, next)
			}
		}
		next += 2
		usage, err := l.Lag.CountUsage(t.Context())
		l.Must(err)
		l.Want([]any{usage.Queues[0].Partitions, usage.Queues[0].Appended, usage.Groups[0].OffsetSum}, []any{1, next + 1, next + 1})
	}
}

func TestDeletionSkipsAPartitionThatIsInUse(t *testing.T) {
	t.Parallel()
	l := openOrders(t, storetest.Isolated(t))
	l.configure(deletesIdle)
	l.push("a", "1")
	l.complete("g", 1)
	l.visit()
	l.pass(2 * time.Hour)
	for _, lock := range []string{
		`SELECT FROM log_partitions FOR NO KEY UPDATE`, `SELECT FROM cursors FOR NO KEY UPDATE`, `SELECT pg_advisory_xact_lock_shared(retention_lock_key(id)) FROM queues`,
	} {
		tx, err := l.Pool.Begin(t.Context())
		l.Must(err)
		l.Must(enginetest.ErrorOf(tx.Exec(t.Context(), lock)), l.Retention.RetainOnce(t.Context()), tx.Rollback(t.Context()))
		l.Want(l.names(), "a")
	}
	// The call decides again, whatever the broker has found.
	ids := enginetest.Query[[]int64](t, l.DB, `SELECT ARRAY[queue_id, id] FROM log_partitions`)
	l.push("a", "2")
	deleted, err := l.DB.DeleteIdlePartitions(t.Context(), ids[0], ids[1:], 900)
	l.Must(err)
	l.Want(len(deleted), 0)
}
