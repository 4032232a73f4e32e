package groups

import (
	"cmp"
	"context"
	"slices"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// directCountMax is the size of the largest queue that CountQueue counts directly, without the cache.
const directCountMax = 4000

// Count reports on all queues. If counting is slow it returns the previous report; see
// Count.At.
func (svc *LagCounter) Count(ctx context.Context) (*queentype.Count, error) {
	t, err := svc.counts.get(ctx, svc, svc.count)
	if err != nil {
		return nil, err
	}
	return t.result, nil
}

// CountQueue is like Count for a single queue.
func (svc *LagCounter) CountQueue(ctx context.Context, name string) (*queentype.Count, error) {
	queue, err := svc.catalog.StoredQueue(ctx, name)
	if err != nil {
		return nil, err
	}
	if queue.Partitions > directCountMax {
		all, err := svc.Count(ctx)
		if err != nil {
			return nil, err
		}
		filtered := &queentype.Count{At: all.At}
		for _, t := range all.Queues {
			if t.Queue == name {
				filtered.Queues = append(filtered.Queues, t)
			}
		}
		for _, g := range all.Groups {
			if g.Queue == name {
				filtered.Groups = append(filtered.Groups, g)
			}
		}
		if len(filtered.Queues) > 0 {
			return filtered, nil
		} // otherwise the queue is newer than the report
	}
	c, err := svc.countOf(ctx, []queentype.Queue{queue})
	if err == nil && len(c.Queues) == 0 {
		err = catalog.UnknownQueueError(queentype.QueueRef{Name: name})
	}
	return c, err
}

// TotalPending returns the sum of Depth over all of a queue's partitions. It does not use the shared report, which may be old.
func (svc *LagCounter) TotalPending(ctx context.Context, name string, group *string) (int64, error) {
	queue, err := svc.catalog.StoredQueue(ctx, name)
	if err != nil {
		return 0, err
	}
	c, err := svc.countOf(ctx, []queentype.Queue{queue})
	switch {
	case err != nil:
		return 0, err
	case len(c.Queues) == 0:
		return 0, catalog.UnknownQueueError(queentype.QueueRef{Name: name})
	case group == nil:
		return c.Queues[0].Pending, nil
	}
	for _, g := range c.Groups {
		if g.Group == *group {
			return g.Pending, nil
		}
	}
	return c.Queues[0].Messages, nil // a new group would get them all
}

func (svc *LagCounter) count(ctx context.Context) (*queentype.Count, error) {
	all, err := svc.catalog.AllQueues(ctx)
	if err != nil {
		return nil, err
	}
	c, err := svc.countOf(ctx, all)
	if err != nil {
		return nil, err
	}
	return c, svc.markHTTPGroups(ctx, all, c)
}

// countOf counts the queues, which must be sorted by name.
func (svc *LagCounter) countOf(ctx context.Context, queues []queentype.Queue) (*queentype.Count, error) {
	s, err := svc.survey(ctx, queues)
	if err != nil {
		return nil, err
	}
	return svc.countSurveyed(ctx, s)
}

func (svc *LagCounter) countSurveyed(ctx context.Context, s *survey) (*queentype.Count, error) {
	c := &queentype.Count{At: time.Now()}
	counted := make([]spanCounts, len(s.queues))
	if err := svc.countSpans(ctx, s.queues, s.spans, func(queue int, rows []store.LagSummary) { counted[queue].add(rows) }); err != nil {
		return nil, err
	}
	subscribed, err := svc.sparseGroups(ctx, s)
	if err != nil {
		return nil, err
	}
	for i, q := range s.queues {
		sparse := catalog.Sparse(&q)
		if len(counted[i].spans) == 0 && q.Partitions > 0 && !sparse {
			continue // deleted meanwhile
		}
		stored := make([]store.LagSummary, len(s.stored[i]))
		for n := range stored {
			stored[n] = s.stored[i][n].LagSummary
		}
		eachSpan(stored, func(_ int, rows []store.LagSummary) { counted[i].add(rows) })
		totals, groups := counted[i].sum(q.Name)
		b := backlogs{groups: subscribed[q.ID]}
		if len(stored) > 0 {
			b, err = svc.backlogs(ctx, s, i)
			if err != nil {
				return nil, err
			}
		}
		if len(stored) > 0 || sparse {
			groups, err = svc.correct(ctx, s, i, b, &totals, groups)
			if err != nil {
				return nil, err
			}
		}
		c.Queues, c.Groups = append(c.Queues, totals), append(c.Groups, groups...)
	}
	flags, err := svc.groupFlags(ctx, s.queues)
	if err != nil {
		return nil, err
	}
	for i := range c.Groups {
		g := &c.Groups[i]
		g.Kind, g.Paused, g.KeyOrder = flags(g.Queue, g.Group, g.Kind)
	}
	slices.SortFunc(c.Groups, func(a, b queentype.GroupLag) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Queue, b.Queue))
	})
	return c, nil
}

// countSpans calls add with the counts of each span and the index of its queue.
func (svc *LagCounter) countSpans(ctx context.Context, queues []queentype.Queue, spans []queueSpan, add func(queue int, rows []store.LagSummary)) error {
	return svc.inSteps(ctx, queues, spans, func(ctx context.Context, spans []store.Span, queueIndex []int) error {
		rows, err := svc.db.LagSummaries(ctx, spans)
		eachSpan(rows, func(span int, rows []store.LagSummary) { add(queueIndex[span], rows) })
		return dbcall.Wrap("count messages", err)
	})
}

// eachSpan calls visit with the rows of each span. rows must be sorted by span.
func eachSpan(rows []store.LagSummary, visit func(span int, rows []store.LagSummary)) {
	for len(rows) > 0 {
		n := slices.IndexFunc(rows, func(r store.LagSummary) bool { return r.Span != rows[0].Span })
		if n < 0 {
			n = len(rows)
		}
		visit(rows[0].Span, rows[:n])
		rows = rows[n:]
	}
}

// spanCounts holds the counts of a queue's spans. A group missing from a span has no
// offset there, so the whole span counts as lag.
type spanCounts struct{ spans []spanCount }

type spanCount struct {
	ungrouped store.LagSummary
	groups    map[string]store.LagSummary
}

// add records the rows of one span.
func (c *spanCounts) add(rows []store.LagSummary) {
	s := spanCount{groups: make(map[string]store.LagSummary, len(rows)-1)}
	for _, r := range rows {
		if r.Group == nil {
			s.ungrouped = r
		} else {
			s.groups[*r.Group] = r
		}
	}
	c.spans = append(c.spans, s)
}

// sum adds up the spans.
func (c *spanCounts) sum(queue string) (queentype.QueueTotals, []queentype.GroupLag) {
	sums := map[string]*queentype.GroupLag{}
	for _, s := range c.spans {
		for g, r := range s.groups {
			sums[g] = &queentype.GroupLag{Group: queentype.DisplayGroup(g), Queue: queue, Kind: r.Kind}
		}
	}
	totals := queentype.QueueTotals{Queue: queue, Groups: len(sums)}
	for _, s := range c.spans {
		totals.Partitions += s.ungrouped.Partitions
		totals.Messages += s.ungrouped.Pending
		if s.ungrouped.Furthest != nil && len(s.groups) == len(sums) {
			totals.Pending += *s.ungrouped.Furthest
		} else {
			totals.Pending += s.ungrouped.Pending
		}
		for g, sum := range sums {
			r, here := s.groups[g]
			if !here {
				r = s.ungrouped
			}
			sum.Partitions += r.Partitions
			sum.Positions += r.Positions
			sum.Behind += r.Behind
			sum.Pending += r.Pending
			sum.Leases += r.Leases
			if at := dbcall.TimeOrZero(r.CommittedAt); at.After(sum.CommittedAt) {
				sum.CommittedAt = at
			}
			if at := dbcall.TimeOrZero(r.OldestAt); r.OldestAt != nil && (sum.OldestAt.IsZero() || at.Before(sum.OldestAt)) {
				sum.OldestAt = at
			}
			sum.OldestAge = max(sum.OldestAge, dbcall.DurationFromMillis(r.AgeMs))
		}
	}
	groups := make([]queentype.GroupLag, 0, len(sums))
	for _, g := range sums {
		groups = append(groups, *g)
	}
	return totals, groups
}
