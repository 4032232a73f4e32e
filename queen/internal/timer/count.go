package timer

import (
	"context"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/store"
)

// Limits that keep counting cheap.
const (
	TimerCountMax = 10_000  // timers counted per queue
	queuesMax     = 100_000 // queues listed
	queuesPage    = 10_000  // names read by one query
)

// Queues returns the names that have pending timers and that keep accepts, in order. Such a queue
// need not exist yet. Other names do not count against the limit.
func (svc *Service) Queues(ctx context.Context, keep func(queue string) bool) ([]string, error) {
	names := []string{}
	for after := ""; ; {
		page, err := svc.db.TimerQueues(ctx, after, queuesPage)
		if err != nil {
			return nil, dbcall.Wrap("list queues with timers", err)
		}
		for _, after = range page {
			if keep(after) {
				names = append(names, after)
			}
		}
		if len(page) < queuesPage || len(names) >= queuesMax {
			return names[:min(len(names), queuesMax)], nil
		}
	}
}

// Count counts up to TimerCountMax timers of each queue.
func (svc *Service) Count(ctx context.Context, queues []string) ([]store.TimerCount, error) {
	for _, name := range queues {
		if err := model.ValidateName("queue", name); err != nil {
			return nil, err
		}
	}
	counts, err := svc.db.CountTimers(ctx, queues, TimerCountMax)
	return counts, dbcall.Wrap("count timers", err)
}
