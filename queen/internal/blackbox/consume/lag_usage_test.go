//go:build long

package consume_test

import (
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestUsageAddsUpTheStepsOfAQueue(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	e.Lag.SetStepSize(1)
	enginetest.DeadLetter(t, e, "q", "g", 2)
	enginetest.PushTo(t, e, "q", "other", 3)
	enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "q", Partition: "other", Group: "g", Batch: 1, AutoAck: true})
	u, err := e.Lag.CountUsage(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	size := enginetest.Query[int64](t, e.DB, `SELECT sum(size) FROM log_segments`)
	if q, g := u.Queues[0], u.Groups[0]; q.Appended != 5 || q.DeadLetters != 2 || q.SizeBytes != size || q.AppendedBytes != size || g.OffsetSum != 3 {
		t.Errorf("got %+v; want 5 messages, 2 dead letters, %d bytes and an offset sum of 3", u, size)
	}
}
