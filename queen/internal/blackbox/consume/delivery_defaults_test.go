package consume_test

import (
	"testing"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/model"
	"queenmq/store/storetest"
)

func TestDefaultsDelayARetryAndEndACrashLoop(t *testing.T) {
	t.Parallel()
	l := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	pop := func() queen.Popped { return enginetest.PopBatch(t, l.Broker, queen.PopRequest{Queue: "q", Batch: 1}) }
	enginetest.PushOne(t, l.Broker, "q", "poison")
	enginetest.PushOne(t, l.Broker, "q", "next")
	for range model.DefaultMaxDeliveries {
		enginetest.ExpireLease(t, l.Broker, pop())
	}
	next := pop()
	l.Want([]any{string(next.Messages[0].TransactionID), l.Count("dead_letters")}, []any{"next", 1})
	enginetest.AckAll(t, l.Broker, next, queen.AckFailed)
	l.Want(l.Count("cursors WHERE not_before >= committed_at + interval '1 second'"), 1)
}

func TestFailuresInABatchCostItsOtherMessagesNoDelivery(t *testing.T) {
	t.Parallel()
	l := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	l.Must(enginetest.ErrorOf(l.Configure(t.Context(), "q", queen.OptionsPatch{RetryDelayMs: new(int64(0))})))
	enginetest.PushTo(t, l.Broker, "q", "", 3)
	counts := func(p queen.Popped) (all []int) {
		for _, m := range p.Messages {
			all = append(all, m.DeliveryCount)
		}
		return all
	}
	fail := func(p queen.Popped, i int) {
		p.Messages = p.Messages[i : i+1]
		enginetest.AckAll(t, l.Broker, p, queen.AckFailed)
	}
	pop := func() queen.Popped { return enginetest.PopBatch(t, l.Broker, queen.PopRequest{Queue: "q", Batch: 3}) }
	fail(pop(), 0)
	second := pop()
	l.Want(counts(second), []int{2, 1, 1})
	fail(second, 0)
	fail(second, 2) // a late ack
	l.Want(counts(pop()), []int{3, 1, 2})
}
