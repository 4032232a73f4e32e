package monitor

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"queenmq/store"
)

// TimerTotals returns the totals of all timers. The result may be cached.
func (svc *Monitor) TimerTotals(ctx context.Context) (store.TimerTotals, error) {
	return svc.timers.get(ctx)
}

func (svc *Monitor) collectTimers(ctx context.Context, ch chan<- prometheus.Metric) {
	if totals, err := svc.TimerTotals(ctx); err == nil {
		ch <- timersPending.with(float64(totals.Pending))
		ch <- timersFailing.with(float64(totals.Failing))
		ch <- timersOverdue.with(totals.Overdue.Seconds())
	}
}
