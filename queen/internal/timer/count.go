package timer

import (
	"context"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Limits that keep counting cheap.
const (
	queuesMax  = 100_000 // queues listed
	queuesPage = 10_000  // names read by one query
)

// TimerQueues returns the names that have pending timers and that keep accepts, in order. Such a queue
// need not exist yet. Other names do not count against the limit.
func (svc *Scheduler) TimerQueues(ctx context.Context, keep func(queue string) bool) ([]string, error) {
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

// CountTimers counts up to TimerCountMax timers of each queue.
func (svc *Scheduler) CountTimers(ctx context.Context, queues []string) ([]store.TimerCount, error) {
	for _, name := range queues {
		if err := queentype.ValidateName("queue", name); err != nil {
			return nil, err
		}
	}
	counts, err := svc.db.CountTimers(ctx, queues, queentype.TimerCountMax)
	return counts, dbcall.Wrap("count timers", err)
}
