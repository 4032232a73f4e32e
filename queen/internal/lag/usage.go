package lag

import (
	"cmp"
	"context"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Usage reports on all queues. It is not cached.
func (svc *Service) Usage(ctx context.Context) (*queentype.Usage, error) {
	queues, err := svc.catalog.AllQueues(ctx)
	if err != nil {
		return nil, err
	}
	type groupKey struct{ queue, group string }
	offsetSums := map[groupKey]float64{}
	byName := make(map[string]*queentype.QueueUsage, len(queues))
	for _, q := range queues {
		byName[q.Name] = &queentype.QueueUsage{ID: q.ID}
	}
	usage := &queentype.Usage{At: time.Now()}
	err = svc.inSteps(ctx, queues, func(ctx context.Context, spans []store.Span, queueIndex []int) error {
		rows, err := svc.db.Usage(ctx, spans)
		if err != nil {
			return dbcall.Wrap("read queue usage", err)
		}
		for i, r := range rows {
			name := queues[queueIndex[i]].Name
			q := byName[name]
			q.Appended += r.Appended
			q.AppendedBytes += r.AppendedBytes
			q.SizeBytes += r.SizeBytes
			q.DeadLetters += r.DeadLetters
			for group, sum := range r.OffsetSums {
				offsetSums[groupKey{name, model.DisplayGroup(group)}] += sum
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	count, err := svc.countOf(ctx, queues) // last, because it omits queues deleted meanwhile
	if err != nil {
		return nil, err
	}
	for _, g := range count.Groups {
		q := byName[g.Queue]
		q.OldestAge = max(q.OldestAge, g.OldestAge)
		usage.Groups = append(usage.Groups, queentype.GroupUsage{GroupLag: g, OffsetSum: offsetSums[groupKey{g.Queue, g.Group}]})
	}
	for _, totals := range count.Queues {
		q := byName[totals.Queue]
		q.QueueTotals = totals
		usage.Queues = append(usage.Queues, *q)
	}
	return usage, nil
}

// VisitPartitions calls visit for each partition of the queues and each group that
// groupsOf names for that queue. Partitions created after the queue was counted are skipped.
func (svc *Service) VisitPartitions(ctx context.Context, counted []queentype.QueueUsage, groupsOf func(queue string) []string, visit func(queentype.PartitionLag)) error {
	queues := make([]queentype.Queue, len(counted))
	for i, q := range counted {
		queues[i] = queentype.Queue{ID: q.ID, Name: q.Queue, Partitions: q.Partitions}
	}
	return svc.inSteps(ctx, queues, func(ctx context.Context, spans []store.Span, queueIndex []int) error {
		var groups []store.SpanGroup
		for i := range spans {
			q := &queues[queueIndex[i]]
			spans[i].To = min(spans[i].To, q.Partitions)
			for _, g := range groupsOf(q.Name) {
				groups = append(groups, store.SpanGroup{Span: i, Group: cmp.Or(g, model.DefaultGroup)})
			}
		}
		rows, err := svc.db.LagCounts(ctx, spans, groups)
		if err != nil {
			return dbcall.Wrap("list lag", err)
		}
		for _, p := range partitionLags(rows, func(span int) string { return queues[queueIndex[span]].Name }) {
			visit(p)
		}
		return nil
	})
}
