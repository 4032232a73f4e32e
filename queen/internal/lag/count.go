package lag

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// stepSizes holds the initial, minimum and maximum number of partitions per query.
type stepSizes struct{ initial, min, max int }

const (
	countSpansMax = 500 // partition ranges per query
	// The step size adapts to keep each query between these durations.
	stepDurationMax = 200 * time.Millisecond
	stepDurationMin = 50 * time.Millisecond
	// CountQueue counts queues up to this many partitions directly, without the cache.
	directCountMax = 4000
)

// Count reports on all queues. If counting is slow it returns the previous report; see
// Count.At.
func (svc *Service) Count(ctx context.Context) (*queentype.Count, error) {
	t, err := svc.counts.get(ctx, svc, svc.count)
	if err != nil {
		return nil, err
	}
	return t.result, nil
}

// CountQueue is like Count for a single queue.
func (svc *Service) CountQueue(ctx context.Context, name string) (*queentype.Count, error) {
	list, err := svc.catalog.AllQueues(ctx)
	if err != nil {
		return nil, err
	}
	queue, ok := queueNamed(list, name)
	if !ok {
		return nil, catalog.UnknownQueueError(queentype.QueueRef{Name: name})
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

func (svc *Service) count(ctx context.Context) (*queentype.Count, error) {
	all, err := svc.catalog.AllQueues(ctx)
	if err != nil {
		return nil, err
	}
	return svc.countOf(ctx, all)
}

// countOf counts the queues, which must be sorted by name.
func (svc *Service) countOf(ctx context.Context, queues []queentype.Queue) (*queentype.Count, error) {
	c := &queentype.Count{At: time.Now()}
	counted := make([]spanCounts, len(queues))
	err := svc.inSteps(ctx, queues, func(ctx context.Context, spans []store.Span, queueIndex []int) error {
		rows, err := svc.db.LagSummaries(ctx, spans)
		if err != nil {
			return dbcall.Wrap("count messages", err)
		}
		for len(rows) > 0 {
			n := slices.IndexFunc(rows, func(r store.LagSummary) bool { return r.Span != rows[0].Span })
			if n < 0 {
				n = len(rows)
			}
			counted[queueIndex[rows[0].Span]].add(rows[:n])
			rows = rows[n:]
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	for i := range counted {
		if len(counted[i].spans) > 0 || queues[i].Partitions == 0 { // otherwise it was deleted meanwhile
			totals, groups := counted[i].sum(queues[i].Name)
			c.Queues, c.Groups = append(c.Queues, totals), append(c.Groups, groups...)
		}
	}
	slices.SortFunc(c.Groups, func(a, b queentype.GroupLag) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Queue, b.Queue))
	})
	return c, nil
}

// inSteps calls step for all partitions of the queues, in chunks sized by the previous
// step's duration, because a single query could exceed the statement timeout. queueIndex
// maps each span to its index in queues.
func (svc *Service) inSteps(ctx context.Context, queues []queentype.Queue, step func(ctx context.Context, spans []store.Span, queueIndex []int) error) error {
	size := svc.steps.initial
	var spans []store.Span
	var queueIndex []int
	remaining := size
	flush := func() error {
		ctx, cancel := context.WithTimeout(ctx, svc.cfg.CallTimeout)
		defer cancel()
		began := time.Now()
		if err := step(ctx, spans, queueIndex); err != nil {
			return err
		}
		switch took := time.Since(began); {
		case took > stepDurationMax:
			size = max(size/2, svc.steps.min)
		case took < stepDurationMin:
			size = min(2*size, svc.steps.max)
		}
		spans, queueIndex, remaining = nil, nil, size
		return nil
	}
	for i := range queues {
		for from := 0; from < queues[i].Partitions; {
			to := min(from+remaining, queues[i].Partitions)
			remaining -= to - from
			s := store.Span{Queue: queues[i].ID, From: from, To: to}
			from = to
			if to == queues[i].Partitions {
				s.To = math.MaxInt32 // include newly created partitions
			}
			spans, queueIndex = append(spans, s), append(queueIndex, i)
			if remaining == 0 || len(spans) == countSpansMax {
				if err := flush(); err != nil {
					return err
				}
			}
		}
	}
	if len(spans) == 0 {
		return nil
	}
	return flush()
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
			sums[g] = &queentype.GroupLag{Group: model.DisplayGroup(g), Queue: queue, Kind: r.Kind}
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
