package groups

import (
	"cmp"
	"context"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// CountUsage reports on all queues. It is not cached.
func (svc *LagCounter) CountUsage(ctx context.Context) (*queentype.Usage, error) {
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
	deleted := map[string]int64{} // by queue; every group has passed these messages
	add := func(name string, u *store.SpanUsage) {
		q := byName[name]
		q.Appended += u.Appended
		q.AppendedBytes += u.AppendedBytes
		q.SizeBytes += u.SizeBytes
		q.DeadLetters += u.DeadLetters
		deleted[name] += u.Deleted
		for group, sum := range u.OffsetSums {
			offsetSums[groupKey{name, queentype.DisplayGroup(group)}] += sum
		}
	}
	usage := &queentype.Usage{At: time.Now()}
	s, err := svc.survey(ctx, queues)
	if err != nil {
		return nil, err
	}
	for i, stored := range s.stored {
		for _, c := range stored {
			u := store.SpanUsage{Appended: c.Appended, AppendedBytes: c.AppendedBytes, SizeBytes: c.SizeBytes, Deleted: c.Deleted}
			if c.Group != nil {
				u.OffsetSums = map[string]float64{*c.Group: c.OffsetSum}
			}
			add(queues[i].Name, &u)
		}
	}
	err = svc.inSteps(ctx, queues, s.spans, func(ctx context.Context, spans []store.Span, queueIndex []int) error {
		rows, err := svc.db.Usage(ctx, spans)
		if err != nil {
			return dbcall.Wrap("read queue usage", err)
		}
		for i := range rows {
			add(queues[queueIndex[i]].Name, &rows[i])
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	count, err := svc.countSurveyed(ctx, s) // last, because it omits queues deleted meanwhile
	if err != nil {
		return nil, err
	}
	for _, g := range count.Groups {
		q := byName[g.Queue]
		q.OldestAge = max(q.OldestAge, g.OldestAge)
		usage.Groups = append(usage.Groups, queentype.GroupUsage{GroupLag: g, OffsetSum: offsetSums[groupKey{g.Queue, g.Group}] + float64(deleted[g.Queue])})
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
func (svc *LagCounter) VisitPartitions(ctx context.Context, counted []queentype.QueueUsage, groupsOf func(queue string) []string, visit func(queentype.PartitionLag)) error {
	all, err := svc.catalog.AllQueues(ctx)
	if err != nil {
		return err
	}
	queues, whole := make([]queentype.Queue, len(counted)), make([]queueSpan, len(counted))
	for i, q := range counted {
		current, _ := queueNamed(all, q.Queue)
		queues[i] = queentype.Queue{ID: q.ID, Name: q.Queue, Partitions: q.Partitions + current.FreeNumbers}
		whole[i] = queueSpan{i, 0, queues[i].Partitions}
	}
	return svc.inSteps(ctx, queues, whole, func(ctx context.Context, spans []store.Span, queueIndex []int) error {
		var groups []store.SpanGroup
		for i := range spans {
			q := &queues[queueIndex[i]]
			spans[i].To = min(spans[i].To, q.Partitions)
			for _, g := range groupsOf(q.Name) {
				groups = append(groups, store.SpanGroup{Span: i, Group: cmp.Or(g, queentype.DefaultGroup)})
			}
		}
		rows, err := svc.db.Lag(ctx, spans, groups, false)
		if err != nil {
			return dbcall.Wrap("list lag", err)
		}
		for _, p := range partitionLags(rows, func(span int) string { return queues[queueIndex[span]].Name }) {
			visit(p)
		}
		return nil
	})
}
