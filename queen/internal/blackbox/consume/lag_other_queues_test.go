//go:build long

package consume_test

import (
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// CountQueue is also what /configure calls for a preset.
func TestReportsOnOneQueueReadNoOtherQueue(t *testing.T) {
	t.Parallel()
	const others = 300
	ctx, db := t.Context(), storetest.Isolated(t)
	counted, received := storetest.CountReceived(t, db)
	e := enginetest.OpenStoredLog(t, counted)
	enginetest.PushTo(t, e.Broker, "one", "a", 1)
	enginetest.PopBatch(t, e.Broker, queentype.PopRequest{Queue: "one", Group: "g"})
	reports := map[string]func() error{
		"count":       func() error { return enginetest.ErrorOf(e.CountQueue(ctx, "one")) },
		"total":       func() error { return enginetest.ErrorOf(e.TotalPending(ctx, "one", nil)) },
		"positions":   func() error { return enginetest.ErrorOf(e.GroupPositions(ctx, queentype.PositionsQuery{Group: "g"})) },
		"depth":       func() error { _, _, err := e.Depth(ctx, "one", nil, 0, 0); return err },
		"group depth": func() error { _, _, err := e.Depth(ctx, "one", new("g"), 0, 0); return err },
	}
	// cost returns the fewest bytes of several runs, because background tasks also read. It stops at a run within limit.
	cost := func(report func() error, limit int64) int64 {
		least := int64(1 << 62)
		for run := 0; run < 5 && least > limit; run++ {
			e.Exec(`WITH c AS (UPDATE cluster SET catalog_version = catalog_version + 1 RETURNING catalog_version)
				UPDATE queues SET version = c.catalog_version FROM c WHERE name <> 'one'`)
			e.Must(e.Sync(ctx))
			before := received.Load()
			e.Must(report())
			least = min(least, received.Load()-before)
		}
		return least
	}
	alone := map[string]int64{}
	for name, report := range reports {
		alone[name] = cost(report, 0)
	}
	e.Exec(`SELECT partitions_ensure('q' || n, '{a}') FROM generate_series(1, $1::integer) n`, others)
	e.Exec(`INSERT INTO subscriptions (queue_id, group_name, kind, key_order, paused_at) SELECT id, 'other', 'unordered', true, now() FROM queues WHERE name <> 'one'`)
	for name, report := range reports {
		limit := alone[name] + 10*others
		if got := cost(report, limit); got > limit {
			t.Errorf("%s reads %d bytes beside %d other queues, and %d alone", name, got, others, alone[name])
		}
	}
}
