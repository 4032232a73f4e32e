package admin

import (
	"context"
	"math"
	"slices"
	"time"

	"queenmq/queen/queentype"
)

// The lists in this file leave out the queues and groups that the caller may not describe.

func visible[T any](c Caller, all []T, sees func(T) bool) []T {
	if c.Exempt() {
		return all
	}
	return filtered(all, sees)
}

// filtered does not modify the list, because the engine caches its results.
func filtered[T any](all []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(item T) bool { return !keep(item) })
}

func (c Caller) sees(queue string) bool { return c.Can(DescribeQueue, queue, "") }

// AllQueues lists queues by name. The slice must not be modified.
func (c Caller) AllQueues(ctx context.Context) ([]queentype.Queue, error) {
	all, err := c.engine.AllQueues(ctx)
	return visible(c, all, func(q queentype.Queue) bool { return c.sees(q.Name) }), err
}

// Count returns queue sizes and group lag. Its slices must not be modified.
func (c Caller) Count(ctx context.Context) (*queentype.Count, error) {
	return c.visibleCount(c.engine.Count(ctx))
}

// CountQueue is Count for one queue.
func (c Caller) CountQueue(ctx context.Context, queue string) (*queentype.Count, error) {
	if err := c.Require(DescribeQueue, queue, ""); err != nil {
		return nil, err
	}
	return c.visibleCount(c.engine.CountQueue(ctx, queue))
}

func (c Caller) visibleCount(all *queentype.Count, err error) (*queentype.Count, error) {
	if err != nil {
		return nil, err
	}
	count := *all
	count.Queues = visible(c, all.Queues, func(t queentype.QueueTotals) bool { return c.sees(t.Queue) })
	count.Groups = visible(c, all.Groups, func(l queentype.GroupLag) bool { return c.Can(DescribeLag, l.Queue, l.Group) })
	return &count, nil
}

// Lagging returns the partitions that lag by at least age, and when that was measured.
func (c Caller) Lagging(ctx context.Context, age time.Duration) ([]queentype.PartitionLag, time.Time, error) {
	if c.Exempt() {
		return c.engine.Lagging(ctx, age)
	}
	return c.engine.LaggingWhere(ctx, age, func(queue, group string) bool { return c.Can(DescribeLag, queue, group) })
}

// GroupPositions returns a page of a group's offsets. Not even its cursor names a hidden queue.
func (c Caller) GroupPositions(ctx context.Context, q queentype.PositionsQuery) (*queentype.PositionsPage, error) {
	action := DescribeLag
	if q.Queue == "" {
		action = DescribeGroup
	}
	if err := c.Require(action, q.Queue, q.Group); err != nil {
		return nil, err
	}
	if q.Queue != "" || c.Exempt() {
		return c.engine.GroupPositions(ctx, q)
	}
	sees := func(queue string) bool { return c.Can(DescribeLag, queue, q.Group) }
	var found []queentype.PartitionLag
	for {
		page, err := c.engine.GroupPositions(ctx, q)
		if err != nil {
			return nil, err
		}
		seen := visible(c, page.Partitions, func(l queentype.PartitionLag) bool { return sees(l.Queue) })
		if len(found) == 0 {
			found = seen
		} else if len(seen) > 0 {
			return &queentype.PositionsPage{Partitions: found, More: true, NextQueue: seen[0].Queue, Next: seen[0].Number}, nil
		}
		if !page.More || len(found) > 0 && sees(page.NextQueue) {
			page.Partitions = found
			return page, nil
		}
		q.FromQueue, q.From = page.NextQueue, page.Next
		if !sees(q.FromQueue) {
			q.From = math.MaxInt32 // skips the rest of that queue
		}
	}
}
