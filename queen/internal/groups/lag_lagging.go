package groups

import (
	"cmp"
	"context"
	"slices"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Lagging returns up to LagPageMax partitions with a pending message at least age old,
// oldest first, and the time of the report. If refreshing is slow it uses the previous
// report. If they do not all fit, each group's oldest partition in each queue has priority.
func (svc *LagCounter) Lagging(ctx context.Context, age time.Duration) ([]queentype.PartitionLag, time.Time, error) {
	t, err := svc.lagging.get(ctx, svc, svc.oldestPending)
	if err != nil {
		return nil, time.Time{}, err
	}
	return laggingPage(age, t.result), t.at, nil
}

// subscription names a group in a queue.
type subscription struct{ queue, group string }

// firstIndexes returns where each subscription first occurs in a list.
func firstIndexes(all []queentype.PartitionLag) map[subscription]int {
	first := map[subscription]int{}
	for i := range slices.Backward(all) {
		first[subscription{all[i].Queue, all[i].Group}] = i
	}
	return first
}

// laggingPage returns up to LagPageMax entries of a report that are at least age old. The first entry of each
// subscription has priority, so that a wide backlog hides no other.
func laggingPage(age time.Duration, all []queentype.PartitionLag) (page []queentype.PartitionLag) {
	all = slices.DeleteFunc(slices.Clone(all), func(l queentype.PartitionLag) bool { return l.OldestAge < age })
	first := firstIndexes(all)
	spare := queentype.LagPageMax - len(first)
	for i, l := range all {
		if first[subscription{l.Queue, l.Group}] == i {
			page = append(page, l)
		} else if spare > 0 {
			page, spare = append(page, l), spare-1
		}
	}
	return page[:min(len(page), queentype.LagPageMax)]
}

// LaggingWhere is Lagging for the pairs of queue and group that keep accepts. It makes a report of
// its own only if other pairs may have displaced them from the shared one.
func (svc *LagCounter) LaggingWhere(ctx context.Context, age time.Duration, keep func(queue, group string) bool) ([]queentype.PartitionLag, time.Time, error) {
	all, at, err := svc.Lagging(ctx, age)
	kept := slices.DeleteFunc(slices.Clone(all), func(l queentype.PartitionLag) bool { return !keep(l.Queue, l.Group) })
	if len(all) < queentype.LagPageMax || len(kept) == len(all) {
		return kept, at, err
	}
	count, err := svc.Count(ctx)
	if err != nil {
		return nil, time.Time{}, err
	}
	queues, err := svc.catalog.AllQueues(ctx)
	if err != nil {
		return nil, time.Time{}, err
	}
	groups := slices.DeleteFunc(slices.Clone(count.Groups), func(g queentype.GroupLag) bool { return !keep(g.Queue, g.Group) })
	at = time.Now()
	kept, err = svc.laggingReport(ctx, queues, groups, true)
	return laggingPage(age, kept), at, err
}

// oldestPending makes the report of all groups.
func (svc *LagCounter) oldestPending(ctx context.Context) ([]queentype.PartitionLag, error) {
	queues, err := svc.catalog.AllQueues(ctx)
	if err != nil {
		return nil, err
	}
	count, err := svc.countOf(ctx, queues) // a step alone would miss groups with no offset in its range
	if err != nil {
		return nil, err
	}
	return svc.laggingReport(ctx, queues, count.Groups, false)
}

// laggingReport is oldestOf, and adds the oldest partition of each subscription that others have displaced,
// from the list or from the blocks that were searched.
func (svc *LagCounter) laggingReport(ctx context.Context, queues []queentype.Queue, groups []queentype.GroupLag, onlyNamed bool) ([]queentype.PartitionLag, error) {
	all, err := svc.oldestOf(ctx, queues, groups, onlyNamed)
	if err != nil {
		return nil, err
	}
	listed := firstIndexes(all)
	missing := slices.DeleteFunc(slices.Clone(groups), func(g queentype.GroupLag) bool {
		_, found := listed[subscription{g.Queue, g.Group}]
		return found || g.Behind == 0
	})
	slices.SortStableFunc(missing, func(a, b queentype.GroupLag) int { return cmp.Compare(b.OldestAge, a.OldestAge) })
	for len(missing) > 0 && len(listed) < queentype.LagPageMax {
		n := 1 // those that are read together must not displace each other, even if their lag has grown
		for rows := missing[0].Behind; n < len(missing) && rows+missing[n].Behind <= queentype.LagPageMax/2; n++ {
			rows += missing[n].Behind
		}
		more, err := svc.oldestOf(ctx, queues, missing[:n], true)
		if err != nil {
			return nil, err
		}
		for s, i := range firstIndexes(more) {
			listed[s] = len(all)
			all = append(all, more[i])
		}
		missing = missing[n:]
	}
	slices.SortFunc(all, oldestFirst)
	return all, nil
}

func oldestFirst(a, b queentype.PartitionLag) int {
	return cmp.Or(a.ReadyAt.Compare(b.ReadyAt), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Queue, b.Queue), cmp.Compare(a.Number, b.Number))
}

// groupsByQueue returns the stored names of groups.
func groupsByQueue(lags []queentype.GroupLag) (map[string][]string, error) {
	groups := map[string][]string{}
	for _, g := range lags {
		name, err := queentype.StoredHTTPGroup(g.Group)
		if err != nil {
			return nil, err
		}
		groups[g.Queue] = append(groups[g.Queue], name)
	}
	return groups, nil
}

// oldestOf returns the LagPageMax partitions in which the groups have their oldest pending messages.
// Unless onlyNamed is set, the other groups of their queues count too.
func (svc *LagCounter) oldestOf(ctx context.Context, queues []queentype.Queue, lags []queentype.GroupLag, onlyNamed bool) ([]queentype.PartitionLag, error) {
	groups, err := groupsByQueue(lags)
	if err != nil {
		return nil, err
	}
	queues = slices.DeleteFunc(slices.Clone(queues), func(q queentype.Queue) bool { return groups[q.Name] == nil })
	s, err := svc.survey(ctx, queues)
	if err != nil {
		return nil, err
	}
	lagging, err := svc.laggingSpans(ctx, s, groups)
	if err != nil {
		return nil, err
	}
	var all []queentype.PartitionLag
	err = svc.inSteps(ctx, queues, lagging, func(ctx context.Context, spans []store.Span, queueIndex []int) error {
		var named []store.SpanGroup
		for i := range spans {
			for _, g := range groups[queues[queueIndex[i]].Name] {
				named = append(named, store.SpanGroup{Span: i, Group: g})
			}
		}
		var before *time.Time
		if len(all) == queentype.LagPageMax {
			before = &all[queentype.LagPageMax-1].ReadyAt
		}
		rows, err := svc.db.Lagging(ctx, spans, named, before, queentype.LagPageMax, onlyNamed)
		if err != nil {
			return dbcall.Wrap("list lagging groups", err)
		}
		all = append(all, partitionLags(rows, func(span int) string { return queues[queueIndex[span]].Name })...)
		slices.SortFunc(all, oldestFirst)
		all = all[:min(len(all), queentype.LagPageMax)]
		return nil
	})
	return all, err
}
