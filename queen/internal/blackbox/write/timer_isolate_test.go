//go:build long

package write_test

import (
	"slices"
	"strconv"
	"testing"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestFailingPartitionDelaysNoOtherTimer(t *testing.T) {
	t.Parallel()
	for name, fault := range enginetest.PartitionFaults {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
			e.StartTasks("timers")
			enginetest.CreateTopic(t, e.Broker, "t", 2)
			end := fault(e, "t", "0")
			var ops []queentype.TimerOp
			for i := range 80 {
				key := strconv.Itoa(100 + i)
				ops = append(ops, queentype.TimerOp{Queue: "t", Partition: "0", Key: key, Payload: []byte(key)})
			}
			ops[5].Partition, ops[78].Partition, ops[79].Queue = "1", "1", "u"
			enginetest.Schedule(t, e.Broker, ops...)
			poll.Until(t, "only the failing timers are left", func() bool { return e.Count("timers") == 77 && pending(t, e.Broker, "t")[0].LastError != "" })
			end()
			got := enginetest.UntilStored(t, e.Broker, "t", "0", 77)
			e.Want(slices.IsSortedFunc(got, func(a, b queentype.StoredMessage) int { return slices.Compare(a.Value, b.Value) }), true)
		})
	}
}

// Timers that came due during an outage are older than a normal poll looks back.
func TestLongOverdueTimersAllFire(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	enginetest.Query[int](t, db, `INSERT INTO timers SELECT 'q' || n % 20, n, NULL, n::text::bytea, '1', n, n, now(), clock_timestamp() - interval '1 hour'
		FROM generate_series(1, 300) n RETURNING 1`)
	e := enginetest.OpenStoredLog(t, db)
	e.StartTasks("timers")
	poll.Until(t, "all timers have fired", func() bool { return e.Count("timers") == 0 })
}

// With an absolute due time, any number of timers can be due in the same microsecond.
func TestFailingPartitionDelaysNoTimerWithTheSameDueTime(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	e.StartTasks("timers")
	enginetest.CreateTopic(t, e.Broker, "t", 2)
	// Recording a failure moves the rows, and so would slowly let the others pass.
	e.Exec(`CREATE FUNCTION skip_row() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
		CREATE TRIGGER keep_rows BEFORE UPDATE OF last_error ON timers FOR EACH ROW EXECUTE FUNCTION skip_row()`)
	tx := begin(t, e, `SELECT FROM log_partitions WHERE name = '0' FOR UPDATE`)
	e.Exec(`SELECT schedule('t', n, n::text, now() + interval '1 day', partition_name => CASE WHEN n % 50 = 0 THEN '1' ELSE '0' END)
		  FROM generate_series(101, 301) n;
		UPDATE timers SET due_at = now() - interval '1 second' WHERE timer_key::int <= 250;
		UPDATE timers SET due_at = '-infinity', keyed_due_at = now() - interval '1 second', record_key = 'k' WHERE timer_key::int BETWEEN 170 AND 230;
		UPDATE timers SET due_at = now() WHERE timer_key::int > 250`)
	poll.Until(t, "the timers of partition 1 have fired", func() bool { return e.Count("timers WHERE partition = '1'") == 0 })
	e.Want(string(enginetest.UntilStored(t, e.Broker, "t", "1", 4)[3].Value), "300")
	e.Must(tx.Rollback(t.Context()))
	enginetest.UntilStored(t, e.Broker, "t", "0", 197)
}

// The key moves to a partition of the cursor that has already passed its burst.
func TestBurstOfTimersKeepsItsOrderWhilePartitionsAreAdded(t *testing.T) {
	t.Parallel()
	const burst = 2000
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	e.StartTasks("timers")
	enginetest.CreateTopic(t, e.Broker, "t", 4)
	e.Exec(`INSERT INTO timers (queue, timer_key, record_key, txn, payload, id_hi, id_lo, deliver_at, due_at)
		SELECT 't', n, 'a', n::text::bytea, '1', n, n, now(), now() - interval '10 s' FROM generate_series(1, $1) n`, burst)
	enginetest.Schedule(t, e.Broker, queentype.TimerOp{Queue: "t", Partition: "3", Key: "other", Payload: []byte("1")})
	enginetest.UntilStored(t, e.Broker, "t", "3", 1)
	// The key's last timer arrives in the commit that adds the partitions.
	e.Exec(`CREATE FUNCTION schedule_last() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
		INSERT INTO timers (queue, timer_key, record_key, txn, payload, id_hi, id_lo, deliver_at, due_at) VALUES ('t', 'last', 'a', 'last', '2', 9999, 1, now(), now());
		RETURN NULL; END $$`)
	e.Exec(`CREATE TRIGGER schedule_last AFTER UPDATE ON queues FOR EACH ROW WHEN (NEW.partitions > OLD.partitions) EXECUTE FUNCTION schedule_last()`)
	e.Must(enginetest.ErrorOf(e.AddPartitions(t.Context(), "t", 8, false)))
	poll.Until(t, "all timers have fired", func() bool { return e.Count("timers, pg_sleep(0.1)") == 0 })
	got := append(enginetest.FetchAll(t, e.Broker, "t", "0"), enginetest.FetchAll(t, e.Broker, "t", "4")...)
	e.Want([]any{len(got), string(got[len(got)-1].Value)}, []any{burst + 1, "2"})
}
