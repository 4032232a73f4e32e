package catalog

import (
	"context"
	"fmt"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
)

// PartitionPage returns up to limit current partitions of a queue, starting at number from. next is the
// start of the following page, or 0 after the last. It does not add unlisted partitions to the cache.
func (c *Catalog) PartitionPage(ctx context.Context, q *Queue, from, limit int) (parts []*Partition, next int, err error) {
	if err := c.Reload(ctx, q); err != nil {
		return nil, 0, err
	}
	rows, err := c.db.PartitionPage(ctx, q.ID, from, limit+1)
	if err != nil {
		return nil, 0, dbcall.Wrap("list partitions", err)
	}
	if len(rows) > limit {
		rows, next = rows[:limit], rows[limit].Number
	}
	parts = make([]*Partition, len(rows))
	for i, row := range rows {
		parts[i] = q.PartitionByID(row.ID)
		if parts[i] == nil {
			parts[i] = NewPartition(q, row)
		}
	}
	return parts, next, nil
}

// PageEnd returns how many of the next limit partitions exist from a number on, and the number at which
// the page after them starts. That is d.Partitions after the last.
func (c *Catalog) PageEnd(ctx context.Context, d *queentype.Queue, from, limit int) (n, end int, err error) {
	if d.FreeNumbers == 0 {
		end = min(d.Partitions, from+limit)
		return end - from, end, nil
	}
	rows, err := c.db.PartitionPage(ctx, d.ID, from, limit+1)
	if len(rows) > limit {
		return limit, rows[limit].Number, nil
	}
	return len(rows), d.Partitions, dbcall.Wrap("list partitions", err)
}

// ExplainMissing returns the error for a partition that SQL did not find. That is ErrUnknownQueue if
// its queue is deleted, and otherwise ErrUnknownPartition, unless the lookup fails.
func (c *Catalog) ExplainMissing(ctx context.Context, p *Partition) error {
	rows, err := c.db.Queues(ctx, nil, []uuid.UUID{p.Queue.Topic})
	if err != nil {
		return dbcall.Wrap("look up queue", err)
	}
	if len(rows) == 0 {
		c.Invalidate(p.Queue)
		return UnknownQueueError(queentype.QueueRef{Name: p.Queue.Name()})
	}
	return fmt.Errorf("%w: %q has no partition %q", queentype.ErrUnknownPartition, p.Queue.Name(), p.Name)
}
