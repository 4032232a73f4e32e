//go:build long

package consume_test

import (
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestDefaultsDelayARetryAndEndACrashLoop(t *testing.T) {
	t.Parallel()
	l := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	pop := func() queentype.Popped {
		return enginetest.PopBatch(t, l.Broker, queentype.PopRequest{Queue: "q", Batch: 1})
	}
	enginetest.PushOne(t, l.Broker, "q", "poison")
	enginetest.PushOne(t, l.Broker, "q", "next")
	for range queentype.DefaultMaxDeliveries {
		enginetest.ExpireLease(t, l.Broker, pop())
	}
	next := pop()
	l.Want([]any{string(next.Messages[0].TransactionID), l.Count("dead_letters")}, []any{"next", 1})
	enginetest.AckAll(t, l.Broker, next, queentype.AckFailed)
	l.Want(l.Count("cursors WHERE not_before >= committed_at + interval '1 second'"), 1)
}

func TestFailuresInABatchCostItsOtherMessagesNoDelivery(t *testing.T) {
	t.Parallel()
	l := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	l.Must(enginetest.ErrorOf(l.Configure(t.Context(), "q", queentype.OptionsPatch{RetryDelayMs: new(int64(0))})))
	enginetest.PushTo(t, l.Broker, "q", "", 3)
	counts := func(p queentype.Popped) (all []int) {
		for _, m := range p.Messages {
			all = append(all, m.DeliveryCount)
		}
		return all
	}
	fail := func(p queentype.Popped, i int) {
		p.Messages = p.Messages[i : i+1]
		enginetest.AckAll(t, l.Broker, p, queentype.AckFailed)
	}
	pop := func() queentype.Popped {
		return enginetest.PopBatch(t, l.Broker, queentype.PopRequest{Queue: "q", Batch: 3})
	}
	fail(pop(), 0)
	second := pop()
	l.Want(counts(second), []int{2, 1, 1})
	fail(second, 0)
	fail(second, 2) // a late ack
	l.Want(counts(pop()), []int{3, 1, 2})
}
