package lag

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/queen/internal/private"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// GroupPositions lists a group's lag, sorted by queue and partition number. A named queue
// is listed even if the group has no offset in it.
func (svc *Service) GroupPositions(ctx context.Context, q queentype.PositionsQuery) (*queentype.PositionsPage, error) {
	read, lazy := svc.db.Lag, model.SkipsWaitingOffsets(ctx)
	if lazy {
		read = svc.db.LagCounts
	}
	page, err := svc.positions(ctx, q, read)
	if err != nil {
		return nil, err
	}
	all, err := svc.catalog.AllQueues(ctx)
	if err != nil {
		return nil, err
	}
	flags, err := svc.groupFlags(ctx, all)
	if err != nil {
		return nil, err
	}
	for i := range page.Partitions {
		p := &page.Partitions[i]
		p.Paused, p.KeyOrder = flags(p.Queue, p.Group)
		if state := private.PartitionLagOf(p); lazy && p.Position < state.AcquiredTo {
			state.LoadWaiting = svc.waitingLoader(p.PartitionID, p.Group)
		}
	}
	return page, nil
}

type waitingQuery struct {
	Partition   int64
	Group       string
	First, Last int64
}

var waitingOffsets = store.Query[waitingQuery, int64]("share_waiting")

func (svc *Service) waitingLoader(partition int64, group string) func(context.Context, int64, int64) ([]int64, error) {
	return func(ctx context.Context, first, last int64) ([]int64, error) {
		offsets, err := waitingOffsets(ctx, svc.db, waitingQuery{partition, cmp.Or(group, model.DefaultGroup), first, last})
		return offsets, dbcall.Wrap("list lag", err)
	}
}

// lagReader is store.DB.Lag or a cheaper variant.
type lagReader func(context.Context, []store.Span, []store.SpanGroup) ([]store.LagRow, error)

func (svc *Service) positions(ctx context.Context, q queentype.PositionsQuery, read lagReader) (*queentype.PositionsPage, error) {
	name, err := model.StoredHTTPGroup(q.Group)
	if err != nil {
		return nil, err
	}
	all, err := svc.catalog.AllQueues(ctx)
	if err != nil {
		return nil, err
	}
	queues := []string{q.Queue}
	if q.Queue == "" {
		queues, err = svc.db.GroupQueues(ctx, name)
		if err != nil {
			return nil, dbcall.Wrap("list lag", err)
		}
	}
	page := &queentype.PositionsPage{}
	left := q.Limit
	if left <= 0 || left > model.LagPageMax {
		left = model.LagPageMax
	}
	var spans []store.Span
	var names []string
	for _, queue := range queues {
		if queue < q.FromQueue {
			continue
		}
		known, ok := queueNamed(all, queue)
		if !ok && q.Queue == "" {
			continue // deleted meanwhile
		}
		if !ok {
			return nil, catalog.UnknownQueueError(queentype.QueueRef{Name: queue})
		}
		from, to := 0, known.Partitions
		switch {
		case q.Partition != "":
			if err := svc.catalog.SyncDeletions(ctx); err != nil {
				return nil, err
			}
			p, err := svc.catalog.PartitionByName(ctx, queue, q.Partition)
			if err != nil {
				return nil, err
			}
			from, to = int(p.Number), int(p.Number)+1
		case queue == q.FromQueue || queue == q.Queue:
			from = q.From
		}
		if from < to && (left == 0 || len(spans) == countSpansMax) {
			page.More, page.NextQueue, page.Next = true, queue, from
			break
		}
		if from >= to {
			continue
		}
		n, end := 1, to
		if q.Partition == "" {
			n, end, err = svc.catalog.PageEnd(ctx, &known, from, left)
			if err != nil {
				return nil, err
			}
		}
		spans, names = append(spans, store.Span{Queue: known.ID, From: from, To: end}), append(names, queue)
		left -= n
		if end < to {
			page.More, page.NextQueue, page.Next = true, queue, end
			break
		}
	}
	groups := make([]store.SpanGroup, len(spans))
	for i := range spans {
		groups[i] = store.SpanGroup{Span: i, Group: name}
	}
	rows, err := read(ctx, spans, groups)
	if err != nil {
		return nil, dbcall.Wrap("list lag", err)
	}
	page.Partitions = partitionLags(rows, func(span int) string { return names[span] })
	return page, nil
}

// queueNamed finds a queue in a list sorted by name.
func queueNamed(all []queentype.Queue, name string) (queentype.Queue, bool) {
	i, ok := slices.BinarySearchFunc(all, name, func(q queentype.Queue, name string) int { return cmp.Compare(q.Name, name) })
	if !ok {
		return queentype.Queue{}, false
	}
	return all[i], true
}

// Lagging returns up to LagPageMax partitions with a pending message at least age old,
// oldest first, and the time of the report. If refreshing is slow it uses the previous
// report.
func (svc *Service) Lagging(ctx context.Context, age time.Duration) ([]queentype.PartitionLag, time.Time, error) {
	t, err := svc.lagging.get(ctx, svc, svc.oldestPending)
	if err != nil {
		return nil, time.Time{}, err
	}
	return atLeast(age, t.result), t.at, nil
}

// atLeast cuts a list that is sorted by age.
func atLeast(age time.Duration, all []queentype.PartitionLag) []queentype.PartitionLag {
	n := len(all)
	for n > 0 && all[n-1].OldestAge < age {
		n--
	}
	return all[:n:n]
}

// LaggingWhere is Lagging for the pairs of queue and group that keep accepts. It makes a report of
// its own only if other pairs may have displaced them from the shared one.
func (svc *Service) LaggingWhere(ctx context.Context, age time.Duration, keep func(queue, group string) bool) ([]queentype.PartitionLag, time.Time, error) {
	all, at, err := svc.Lagging(ctx, age)
	kept := slices.DeleteFunc(slices.Clone(all), func(l queentype.PartitionLag) bool { return !keep(l.Queue, l.Group) })
	if len(all) < model.LagPageMax || len(kept) == len(all) {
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
	groups, err := groupsByQueue(slices.DeleteFunc(slices.Clone(count.Groups), func(g queentype.GroupLag) bool { return !keep(g.Queue, g.Group) }))
	if err != nil {
		return nil, time.Time{}, err
	}
	queues = slices.DeleteFunc(slices.Clone(queues), func(q queentype.Queue) bool { return groups[q.Name] == nil })
	at = time.Now()
	kept, err = svc.oldestOf(ctx, queues, groups, svc.db.LaggingNamed)
	return atLeast(age, kept), at, err
}

// oldestPending returns the LagPageMax partitions with the oldest pending messages.
func (svc *Service) oldestPending(ctx context.Context) ([]queentype.PartitionLag, error) {
	queues, err := svc.catalog.AllQueues(ctx)
	if err != nil {
		return nil, err
	}
	count, err := svc.countOf(ctx, queues) // a step alone would miss groups with no offset in its range
	if err != nil {
		return nil, err
	}
	groups, err := groupsByQueue(count.Groups)
	if err != nil {
		return nil, err
	}
	return svc.oldestOf(ctx, queues, groups, svc.db.Lagging)
}

// groupsByQueue returns the stored names of groups.
func groupsByQueue(lags []queentype.GroupLag) (map[string][]string, error) {
	groups := map[string][]string{}
	for _, g := range lags {
		name, err := model.StoredHTTPGroup(g.Group)
		if err != nil {
			return nil, err
		}
		groups[g.Queue] = append(groups[g.Queue], name)
	}
	return groups, nil
}

// laggingQuery is store.DB.Lagging or store.DB.LaggingNamed.
type laggingQuery func(ctx context.Context, spans []store.Span, groups []store.SpanGroup, before *time.Time, limit int) ([]store.LagRow, error)

// oldestOf is oldestPending for some queues and their groups.
func (svc *Service) oldestOf(ctx context.Context, queues []queentype.Queue, groups map[string][]string, query laggingQuery) ([]queentype.PartitionLag, error) {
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
		if len(all) == model.LagPageMax {
			before = &private.PartitionLagOf(&all[model.LagPageMax-1]).ReadyAt
		}
		rows, err := query(ctx, spans, named, before, model.LagPageMax)
		if err != nil {
			return dbcall.Wrap("list lagging groups", err)
		}
		all = append(all, partitionLags(rows, func(span int) string { return queues[queueIndex[span]].Name })...)
		slices.SortFunc(all, func(a, b queentype.PartitionLag) int {
			return cmp.Or(private.PartitionLagOf(&a).ReadyAt.Compare(private.PartitionLagOf(&b).ReadyAt), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Queue, b.Queue), cmp.Compare(a.Number, b.Number))
		})
		all = all[:min(len(all), model.LagPageMax)]
		return nil
	})
	return all, err
}

func partitionLags(rows []store.LagRow, queue func(span int) string) []queentype.PartitionLag {
	out := make([]queentype.PartitionLag, len(rows))
	for i, r := range rows {
		out[i] = queentype.PartitionLag{
			Group: model.DisplayGroup(r.Group), Queue: queue(r.Span), Partition: r.Name, PartitionID: r.Partition, Number: r.Number,
			LogStart: r.LogStart, LogEnd: r.LogEnd, Position: r.Next, Known: r.Known, Ahead: r.Acked, Pending: r.Pending,
			CommittedAt: dbcall.TimeOrZero(r.CommittedAt), LeaseEnd: -1, LeaseUntil: dbcall.TimeOrZero(r.LeaseUntil),
			OldestAt: dbcall.TimeOrZero(r.OldestAt), OldestAge: dbcall.DurationFromMillis(r.AgeMs),
			Kind: r.Kind,
		}
		*private.PartitionLagOf(&out[i]) = private.PartitionLag{AcquiredTo: r.AcquiredTo, Unfinished: r.Unfinished, Waiting: r.Waiting, ReadyAt: dbcall.TimeOrZero(r.ReadyAt)}
		if r.LeaseEnd != nil {
			out[i].LeaseEnd = *r.LeaseEnd
		}
	}
	return out
}

// Depth returns the backlog of up to limit partitions, starting at number from. The
// default and maximum limit is LagPageMax. A nil group means each partition's slowest
// group, or all stored messages if there are no groups. next starts the next page and is 0
// on the last.
func (svc *Service) Depth(ctx context.Context, queueName string, group *string, from, limit int) (depth []queentype.Depth, next int, err error) {
	if queueName == "" {
		return nil, 0, fmt.Errorf("%w: the queue name is empty", model.ErrInvalidName)
	}
	if group != nil {
		page, err := svc.positions(ctx, queentype.PositionsQuery{Group: *group, Queue: queueName, From: from, Limit: limit}, svc.db.LagCounts)
		if err != nil {
			return nil, 0, err
		}
		for _, p := range page.Partitions {
			depth = append(depth, queentype.Depth{Partition: p.Partition, PartitionID: p.PartitionID, Number: p.Number, Pending: p.Pending})
		}
		return depth, page.Next, nil
	}
	all, err := svc.catalog.AllQueues(ctx)
	if err != nil {
		return nil, 0, err
	}
	q, ok := queueNamed(all, queueName)
	if !ok {
		return nil, 0, catalog.UnknownQueueError(queentype.QueueRef{Name: queueName})
	}
	if limit <= 0 || limit > model.LagPageMax {
		limit = model.LagPageMax
	}
	_, end, err := svc.catalog.PageEnd(ctx, &q, from, limit)
	if err != nil {
		return nil, 0, err
	}
	if end < q.Partitions {
		next = end
	}
	var groups []string // includes groups with no offset in this page
	if from > 0 || next > 0 {
		c, err := svc.CountQueue(ctx, queueName)
		if err != nil {
			return nil, 0, err
		}
		for _, g := range c.Groups {
			name, err := model.StoredHTTPGroup(g.Group)
			if err != nil {
				return nil, 0, err
			}
			groups = append(groups, name)
		}
	}
	rows, err := svc.db.Depth(ctx, store.Span{Queue: q.ID, From: from, To: end}, groups)
	if err != nil {
		return nil, 0, dbcall.Wrap("measure depth", err)
	}
	for _, r := range rows {
		depth = append(depth, queentype.Depth{Partition: r.Name, PartitionID: r.Partition, Number: r.Number, Pending: r.Pending})
	}
	return depth, next, nil
}
