//go:build long

package write_test

import (
	"fmt"
	"testing"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// The id that the broker has cached passes to another partition, and no new database epoch reveals it.
func TestAppendIsRefusedIfItsPartitionIDHasPassedToAnother(t *testing.T) {
	t.Parallel()
	push := func(t *testing.T, e *enginetest.Broker) {
		if got := e.Push(t.Context(), []queentype.Message{enginetest.Msg("q", "0", "", "1")})[0]; got.Err != nil {
			t.Fatal(got.Err)
		}
	}
	writes := map[string]func(*testing.T, *enginetest.Broker){
		"push": push,
		"Kafka": func(t *testing.T, e *enginetest.Broker) {
			enginetest.AppendBatch(t, e, enginetest.At("q", 0), enginetest.KafkaBatch(t, 1))
		},
		// A first batch takes the fast path for many segments.
		"idempotent Kafka": func(t *testing.T, e *enginetest.Broker) {
			enginetest.AppendBatch(t, e, enginetest.At("q", 0), enginetest.IdempotentBatch(t, 7, 0, 0, 1))
		},
		"transaction": func(t *testing.T, e *enginetest.Broker) {
			enginetest.Transact(t, e, queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(enginetest.Msg("q", "0", "", "1"))}})
		},
		"outbox": func(t *testing.T, e *enginetest.Broker) {
			enginetest.Query[string](t, e.DB, `SELECT push('q', '1', partition_name => '0')::text`)
		},
		"timer": func(t *testing.T, e *enginetest.Broker) {
			enginetest.Query[string](t, e.DB, `SELECT schedule('q', 'key', '1', now(), partition_name => '0')::text`)
		},
	}
	for other, reissue := range map[string]string{
		"queue": `UPDATE queues SET name = 'other', topic_id = gen_random_uuid() RETURNING 1`,
		"name":  `UPDATE log_partitions SET name = 'other', number = 1 RETURNING 1`,
	} {
		for name, write := range writes {
			t.Run(fmt.Sprint(name, " to another ", other), func(t *testing.T) {
				t.Parallel()
				e := enginetest.Open(t, storetest.Isolated(t)).StartTasks("timers", "outbox")
				push(t, e)
				enginetest.Query[int](t, e.DB, reissue)
				enginetest.Query[int](t, e.DB, `WITH q AS (INSERT INTO queues (name, fixed, partitions) VALUES ('q', false, 1)
					ON CONFLICT (name) WHERE deleted_at IS NULL DO UPDATE SET partitions = 2 RETURNING id)
					INSERT INTO log_partitions (queue_id, number, name) SELECT id, 0, '0' FROM q RETURNING 1`)
				write(t, e)
				poll.Until(t, "the message is stored", func() bool { return enginetest.Query[int](t, e.DB, `SELECT count(*) FROM log_segments`) == 2 })
				if got := enginetest.Query[int](t, e.DB, `SELECT end_offset FROM partition_info WHERE queue = 'q' AND partition_name = '0'`); got != 1 {
					t.Errorf("the partition that was meant has %d messages, want 1", got)
				}
			})
		}
	}
}
