//go:build long

package consume_test

import (
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/enginetest"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestMetricsShowTheSinksThatHaveWaitedLongest(t *testing.T) {
	t.Parallel()
	const limit = 16 // an eighth holds two sinks
	db := storetest.Isolated(t)
	storetest.NewClock(t, db).Stop(time.Now())
	got, _ := scrape(t, db, limit, func(e *enginetest.Broker) {
		for i, group := range []string{"brief", "g", "", "g"} {
			waits := []store.SinkWait{{Reason: "why", WaitedMs: int64(i) * 1000}}
			if err := e.ReportSink(t.Context(), &store.SinkReport{Topic: "t", Group: group, Instance: uuid.New(), Waits: waits}); err != nil {
				t.Fatal(err)
			}
		}
	})
	got.want(t, samples{"queen_sink_waiting_seconds g t": 3, "queen_sink_waiting_seconds  t": 2, "queen_metrics_omitted_series group": 1})
}
