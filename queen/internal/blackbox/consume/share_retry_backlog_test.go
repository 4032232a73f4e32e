//go:build release

package consume_test

import (
	"fmt"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestWaitingRetriesDoNotStopAGroup(t *testing.T) {
	t.Parallel()
	const jobs = 100_000
	db := storetest.Isolated(t)
	log := enginetest.OpenStoredLog(t, db)
	q := newTopic(log, log.Broker, "t")
	q.Must(enginetest.ErrorOf(q.Configure(t.Context(), q.name, queentype.OptionsPatch{Merge: true, RetryDelayMs: new(hourMs)})))
	for i := range jobs / 5000 {
		q.pushMany(fmt.Sprint(i, "-"), 5000)
	}
	r := q.popRequest(5000)
	r.Wait = time.Minute
	drain := func(status queentype.AckStatus, deliveries int) {
		seen := map[int64]bool{}
		for len(seen) < jobs {
			p := enginetest.PopBatch(t, q.Broker, r)
			for _, m := range p.Messages {
				if seen[m.Offset] || m.DeliveryCount != deliveries {
					t.Fatalf("offset %d has delivery count %d, want %d and only once", m.Offset, m.DeliveryCount, deliveries)
				}
				seen[m.Offset] = true
			}
			enginetest.AckAll(t, q.Broker, p, status)
		}
	}
	drain(queentype.AckFailed, 1)
	q.push("0", "z")
	q.Must(q.settle(q.popWith(r, "z1"), "z", queentype.AckCompleted))
	q.Want([]any{q.lag(), q.rows("share_ranges"), q.Count("consumer_lag WHERE lag = 100000")}, "[[unordered 100000 0] 0 1]")
	q.advance(24 * time.Hour)
	drain(queentype.AckCompleted, 2)
	q.Want([]any{q.lag(), q.rows("share_retries")}, "[[unordered 0 0] 0]")
}
