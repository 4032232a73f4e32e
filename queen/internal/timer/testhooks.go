// This file exposes internals to the tests in queen/internal/blackbox. Only tests may use it.

package timer

import (
	"context"
	"time"

	dto "github.com/prometheus/client_model/go"

	"queenmq/store"
)

const PollInterval = pollInterval

func FireDue(ctx context.Context, svc *Scheduler) (time.Duration, error) {
	return svc.fireDue(ctx, &lookback{})
}

func Route(ctx context.Context, svc *Scheduler, due ...store.DueTimer) error {
	_, err := svc.route(ctx, due)
	return err
}

func Dropped(svc *Scheduler) float64 {
	var m dto.Metric
	_ = svc.metrics.timersDropped.Write(&m)
	return m.GetCounter().GetValue()
}
