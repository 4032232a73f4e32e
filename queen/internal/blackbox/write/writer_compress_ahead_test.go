package write_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// The blocks count in the budget until the commit, and that of a batch that loses a duplicate is not stored.
func TestWaitingBatchesAreCompressedAhead(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	var values []string
	for range 3 {
		values = append(values, string(logtest.OrderJSON(r, 50<<10)))
	}
	a, b, c := enginetest.KeyValue("a", values[0]), enginetest.KeyValue("b", values[1]), enginetest.KeyValue("c", values[2])
	first, second := enginetest.PairsBatch(t, logtest.CodecNone, a, b), enginetest.PairsBatch(t, logtest.CodecNone, b, c)
	sent := len(first) + len(second)
	for name, budget := range map[string]int{"with spare memory": 4 * sent, "without": sent} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db, o := storetest.Isolated(t), queentype.TopicOptions()
			o.DedupSource, o.DedupWindowSeconds = "key", 3600
			p := newPipeline(t, enginetest.Open(t, db, func(c *queen.Config) { c.PendingBytesMax = budget }), o)
			release := p.barrier()
			at := enginetest.At("t", 0)
			p.inFlight = p.Append(p.ctx, []queentype.AppendItem{{Partition: at, Batch: first}, {Partition: at, Batch: second}})
			poll.Until(t, "the compression ends", func() bool { return !p.Writer.Compressing() })
			if used := p.Writer.BudgetUsed(); (used > sent) != (budget > sent) {
				t.Errorf("batches of %d bytes use %d of a budget of %d", sent, used, budget)
			}
			release()
			p.receive()
			p.receive()
			if used := p.Writer.BudgetUsed(); used != 0 {
				t.Errorf("%d bytes of the budget are still in use", used)
			}
			var got []string
			for _, m := range enginetest.FetchAll(t, enginetest.Open(t, storetest.Open(t, db)), "t", "0") {
				got = append(got, string(m.Value))
			}
			if !slices.Equal(got, values) {
				t.Errorf("another broker reads %d values that differ from the %d distinct values sent", len(got), len(values))
			}
		})
	}
}
