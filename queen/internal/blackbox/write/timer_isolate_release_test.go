//go:build release

package write_test

import (
	"slices"
	"testing"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// The other timers are all due after the burst, and are too many for one batch.
func TestBurstOfTimersDelaysNoOtherPartition(t *testing.T) {
	t.Parallel()
	const burst, others = 3000, 100
	// The partition and the record key of the burst's timer n. The keys "a" and "b" hash to partition 0.
	for name, target := range map[string]string{
		"named":      `'0', NULL`,
		"one key":    `NULL, 'a'`,
		"mixed":      `CASE WHEN n % 3 = 0 THEN '0' END, CASE n % 3 WHEN 1 THEN 'a' WHEN 2 THEN 'b' END::bytea`,
		"two bursts": `(n % 2)::text, NULL`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
			e.StartTasks("timers")
			enginetest.CreateTopic(t, e.Broker, "t", 4)
			e.Exec(`INSERT INTO timers (queue, timer_key, partition, record_key, txn, payload, id_hi, id_lo, deliver_at, due_at)
				SELECT 't', n, partition, key, n::text::bytea, (1000000 + n)::text::bytea, n, n, now(), now() - interval '10 s' + n * interval '1 us'
				  FROM (SELECT n, `+target+` FROM generate_series(1, $1) n
				        UNION ALL SELECT $1 + n, '3', NULL::bytea FROM generate_series(1, $2) n) u(n, partition, key)`, burst, others)
			poll.Until(t, "all timers have fired", func() bool { return e.Count("timers, pg_sleep(0.1)") == 0 })
			last := enginetest.UntilStored(t, e.Broker, "t", "3", others)[others-1]
			stored, earlier := 0, -others
			for _, partition := range []string{"0", "1", "3"} {
				got := enginetest.FetchAll(t, e.Broker, "t", partition)
				e.Want(slices.IsSortedFunc(got, func(a, b queentype.StoredMessage) int { return slices.Compare(a.Value, b.Value) }), true)
				stored += len(got)
				earlier += len(slices.DeleteFunc(got, func(m queentype.StoredMessage) bool { return m.CreatedAt.After(last.CreatedAt) }))
			}
			e.Want(stored, burst+others)
			t.Logf("the other timers waited for %d of the burst", earlier)
			if earlier > burst/3 {
				t.Errorf("want at most %d", burst/3)
			}
		})
	}
}

// Timers with headers but no key or id may go to any partition. Each read must choose the same one.
func TestBurstOfTimersWithoutKeysKeepsItsOrder(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	e.StartTasks("timers")
	enginetest.CreateTopic(t, e.Broker, "t", 2)
	e.Exec(`SELECT schedule('t', n::text, to_jsonb(1000000 + n), now() - interval '10 s' + n * interval '1 us', headers => '{"h": "1"}') FROM generate_series(1, 3000) n`)
	poll.Until(t, "all timers have fired", func() bool { return e.Count("timers, pg_sleep(0.1)") == 0 })
	for _, partition := range []string{"0", "1"} {
		got := enginetest.FetchAll(t, e.Broker, "t", partition)
		e.Want([]bool{len(got) > 1000, slices.IsSortedFunc(got, func(a, b queentype.StoredMessage) int { return slices.Compare(a.Value, b.Value) })}, "[true true]")
	}
}
