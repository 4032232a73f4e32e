package monitor

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"queenmq/store"
)

// OutboxBacklog returns the totals of the outbox, cached for 5 seconds or more.
func (svc *Monitor) OutboxBacklog(ctx context.Context) (store.OutboxBacklog, error) {
	return svc.outbox.get(ctx)
}

func (svc *Monitor) collectOutbox(ctx context.Context, ch chan<- prometheus.Metric) {
	if backlog, err := svc.OutboxBacklog(ctx); err == nil {
		ch <- outboxPending.with(float64(backlog.Pending))
		ch <- outboxAge.with(backlog.OldestAge.Seconds())
		ch <- outboxFailed.with(float64(backlog.Failed))
	}
}
