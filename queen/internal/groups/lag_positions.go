package groups

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// GroupPositions lists a group's lag, sorted by queue and partition number. A named queue
// is listed even if the group has no offset in it.
func (svc *LagCounter) GroupPositions(ctx context.Context, q queentype.PositionsQuery) (*queentype.PositionsPage, error) {
	page, err := svc.positions(ctx, q, !q.SkipWaiting)
	if err != nil {
		return nil, err
	}
	var names []string
	for i := range page.Partitions {
		names = append(names, page.Partitions[i].Queue)
	}
	queues, err := svc.catalog.QueuesIncluding(ctx, slices.Compact(names)...)
	if err != nil {
		return nil, err
	}
	flags, err := svc.groupFlags(ctx, queues)
	if err != nil {
		return nil, err
	}
	for i := range page.Partitions {
		p := &page.Partitions[i]
		p.Kind, p.Paused, p.KeyOrder = flags(p.Queue, p.Group, p.Kind)
		if q.SkipWaiting && p.Position < p.AcquiredTo {
			p.LoadWaiting = svc.waitingLoader(p.PartitionID, p.Group)
		}
	}
	return page, nil
}

func (svc *LagCounter) waitingLoader(partition int64, group string) func(context.Context, int64, int64) ([]int64, error) {
	return func(ctx context.Context, first, last int64) ([]int64, error) {
		offsets, err := svc.db.WaitingRecords(ctx, store.ShareKey{Partition: partition, Group: cmp.Or(group, queentype.DefaultGroup)}, first, last)
		return offsets, dbcall.Wrap("list lag", err)
	}
}

func (svc *LagCounter) positions(ctx context.Context, q queentype.PositionsQuery, waiting bool) (*queentype.PositionsPage, error) {
	name, err := queentype.StoredHTTPGroup(q.Group)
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
	stored, err := svc.catalog.QueuesIncluding(ctx, queues...)
	if err != nil {
		return nil, err
	}
	page := &queentype.PositionsPage{}
	left := q.Limit
	if left <= 0 || left > queentype.LagPageMax {
		left = queentype.LagPageMax
	}
	var spans []store.Span
	var names []string
	for _, queue := range queues {
		if queue < q.FromQueue {
			continue
		}
		known, ok := queueNamed(stored, queue)
		if !ok && q.Queue == "" {
			continue // deleted meanwhile
		}
		if !ok {
			return nil, catalog.UnknownQueueError(queentype.QueueRef{Name: queue})
		}
		if len(q.Numbers) > 0 {
			for _, number := range q.Numbers {
				spans, names = append(spans, store.Span{Queue: known.ID, From: number, To: number + 1}), append(names, queue)
			}
			break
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
	rows, err := svc.db.Lag(ctx, spans, groups, waiting)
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

func partitionLags(rows []store.LagRow, queue func(span int) string) []queentype.PartitionLag {
	out := make([]queentype.PartitionLag, len(rows))
	for i, r := range rows {
		out[i] = queentype.PartitionLag{
			Group: queentype.DisplayGroup(r.Group), Queue: queue(r.Span), Partition: r.Name, PartitionID: r.Partition, Number: r.Number,
			LogStart: r.LogStart, LogEnd: r.LogEnd, Position: r.Next, Known: r.Known, Ahead: r.Acked, Pending: r.Pending,
			CommittedAt: dbcall.TimeOrZero(r.CommittedAt), LeaseEnd: -1, LeaseUntil: dbcall.TimeOrZero(r.LeaseUntil),
			OldestAt: dbcall.TimeOrZero(r.OldestAt), OldestAge: dbcall.DurationFromMillis(r.AgeMs),
			Kind: r.Kind, AcquiredTo: r.AcquiredTo, Unfinished: r.Unfinished, Waiting: r.Waiting, ReadyAt: dbcall.TimeOrZero(r.ReadyAt),
		}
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
func (svc *LagCounter) Depth(ctx context.Context, queueName string, group *string, from, limit int) (depth []queentype.Depth, next int, err error) {
	if queueName == "" {
		return nil, 0, fmt.Errorf("%w: the queue name is empty", queentype.ErrInvalidName)
	}
	if group != nil {
		page, err := svc.positions(ctx, queentype.PositionsQuery{Group: *group, Queue: queueName, From: from, Limit: limit}, false)
		if err != nil {
			return nil, 0, err
		}
		for _, p := range page.Partitions {
			depth = append(depth, queentype.Depth{Partition: p.Partition, PartitionID: p.PartitionID, Number: p.Number, Pending: p.Pending})
		}
		return depth, page.Next, nil
	}
	q, err := svc.catalog.StoredQueue(ctx, queueName)
	if err != nil {
		return nil, 0, err
	}
	if limit <= 0 || limit > queentype.LagPageMax {
		limit = queentype.LagPageMax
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
			name, err := queentype.StoredHTTPGroup(g.Group)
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
