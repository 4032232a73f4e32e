//go:build long

package consume_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"queenmq/queen"
	"queenmq/queen/budget"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// A page shrinks to the memory that is free, and keeps its share until its caller releases it.
func TestPagesReserveResponseMemory(t *testing.T) {
	t.Parallel()
	const rows, memory = 40, 64 << 10
	db := storetest.Isolated(t)
	e, small := enginetest.Open(t, db), enginetest.Open(t, storetest.Open(t, db), func(c *queen.Config) { c.AnswerBytesMax = memory })
	var ids []string
	for i := range rows {
		id := fmt.Sprintf("%02d%s", i, strings.Repeat("x", 1000))
		ids = append(ids, id)
		enginetest.PushOne(t, e, "q", id)
		e.MustKV(t, queentype.KVOp{Op: queentype.KVPut, NS: "n", Key: "k" + id, Value: []byte("1"), Forever: true})
		if _, err := e.Timers(t.Context(), []queentype.TimerOp{{Queue: "q", Key: id, Payload: []byte("1"), Delay: time.Hour}}); err != nil {
			t.Fatal(err)
		}
	}
	enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "q", Group: "running", Batch: rows})
	enginetest.AckAll(t, e, enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "q", Group: "dead", Batch: rows}), queentype.AckDead)

	// Each list returns the ids of the page that follows the first skip rows.
	for name, list := range map[string]func(ctx context.Context, skip int, room *queentype.AnswerRoom) ([]string, error){
		"jobs": func(ctx context.Context, skip int, room *queentype.AnswerRoom) (page []string, _ error) {
			q := queentype.JobQuery{Queue: "q", Group: "running", State: queentype.JobRunning, Room: room}
			q.Cursor = fmt.Sprint(enginetest.Query[int64](t, db, `SELECT id FROM log_partitions`), "-", skip)
			got, err := small.Jobs(ctx, q)
			for _, j := range got.Jobs {
				page = append(page, string(j.ID))
			}
			if end := skip + len(page); err == nil && (got.Total != rows-skip || (end < rows) != strings.HasSuffix(got.Next, fmt.Sprint("-", end))) {
				t.Errorf("the jobs from %d to %d have the total %d and the cursor %q", skip, end, got.Total, got.Next)
			}
			return page, err
		},
		"dead letters": func(ctx context.Context, skip int, room *queentype.AnswerRoom) (page []string, _ error) {
			got, _, err := small.DeadLetters(ctx, queentype.DeadQuery{Queue: "q", Skip: skip, Room: room})
			for _, l := range got {
				page = append(page, string(l.Message.TransactionID))
			}
			return page, err
		},
		"timers": func(ctx context.Context, skip int, room *queentype.AnswerRoom) (page []string, _ error) {
			got, more, err := small.ListTimers(ctx, "q", fmt.Sprintf("%02d", skip), 0, false, room)
			for _, timer := range got {
				page = append(page, timer.Key)
			}
			if err == nil && more != (skip+len(page) < rows) {
				t.Errorf("more is %t after %d timers", more, skip+len(page))
			}
			return page, err
		},
		"keys": func(ctx context.Context, skip int, room *queentype.AnswerRoom) (page []string, _ error) {
			got, err := small.KV(ctx, []queentype.KVOp{{Op: queentype.KVGetPrefix, NS: "n", Prefix: "k", After: fmt.Sprintf("k%02d", skip), KeysOnly: true, Room: room}})
			for _, result := range got.Results {
				for _, row := range result.Rows {
					page = append(page, row.Key[1:])
				}
			}
			return page, err
		},
	} {
		var all []string
		for len(all) < rows {
			page, err := list(t.Context(), len(all), nil)
			if err != nil || len(page) == 0 || len(page) > rows/2 {
				t.Fatalf("%s: a page has %d rows, %v", name, len(page), err)
			}
			all = append(all, page...)
		}
		if !slices.Equal(all, ids) {
			t.Errorf("%s: the pages have %.2q", name, all)
		}

		var unsent queentype.AnswerRoom
		for i := 0; budget.Reserved(&unsent) < memory; i++ {
			if _, err := list(t.Context(), 0, &unsent); err != nil || i == rows {
				t.Fatalf("%s: %d pages hold %d bytes, %v", name, i, budget.Reserved(&unsent), err)
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		if _, err := list(ctx, 0, nil); err == nil {
			t.Errorf("%s: a page was built without free memory", name)
		}
		cancel()
		unsent.Release()
	}
}
