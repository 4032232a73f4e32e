package catalog

import (
	"context"
	"slices"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// partitionsPerLookup is how many partitions one statement reads.
const partitionsPerLookup = 1000

// Adopt returns the partition for a row of q that a caller has read. It returns nil if the row does
// not belong to the cached queue, as after a failover.
func (c *Catalog) Adopt(ctx context.Context, q *Queue, row store.PartitionRow) (*Partition, error) {
	if row.Number >= q.listLimit() {
		if row.Incarnation != c.db.Incarnation().Epoch {
			return nil, nil
		}
		c.noteGrowth(q, row.Number+1)
		return c.unlisted.add(q, row), nil
	}
	if row.Number >= q.PartitionCount() { // another broker has just created it
		if err := c.Reload(ctx, q); err != nil {
			return nil, err
		}
	}
	return q.PartitionByID(row.ID), nil
}

// noteGrowth records that a large queue has at least n partitions.
func (c *Catalog) noteGrowth(q *Queue, n int) {
	if q.Desc.Load().Partitions < n {
		q.raiseCount(n)
		c.growths.Add(1)
	}
}

// adoptAll is Adopt for several rows. The result is by name.
func (c *Catalog) adoptAll(ctx context.Context, q *Queue, rows []store.PartitionRow) (map[string]*Partition, error) {
	parts := make(map[string]*Partition, len(rows))
	for _, row := range rows {
		p, err := c.Adopt(ctx, q, row)
		if err != nil {
			return nil, err
		}
		parts[row.Name] = p
	}
	return parts, nil
}

// FindUnlisted looks up a partition that q does not have in memory, and returns nil if there is none.
// It also looks up the uncached partitions of a request's remaining messages, and calls found with each
// name and its partition or nil. It makes no query if the cached queue is small enough to list them all.
func (c *Catalog) FindUnlisted(ctx context.Context, q *Queue, name string, after []queentype.Message, found func(string, *Partition)) (*Partition, error) {
	if !q.hasUnlisted() {
		return nil, nil
	}
	more := q.missingPartitions(q.Name(), name, after)
	rows, err := c.db.PartitionsByName(ctx, q.ID, append(more, name))
	if err != nil {
		return nil, dbcall.Wrap("look up partitions", err)
	}
	parts, err := c.adoptAll(ctx, q, rows)
	if err != nil {
		return nil, err
	}
	for _, other := range more {
		found(other, parts[other])
	}
	return parts[name], nil
}

// loadNumbered looks up to n unlisted partitions up, from a number on. The result is by number.
func (c *Catalog) loadNumbered(ctx context.Context, q *Queue, number int32, n int) (map[int32]*Partition, error) {
	rows, err := c.db.Partitions(ctx, q.ID, int(number), min(int(number)+n, q.Desc.Load().Partitions))
	if err != nil {
		return nil, dbcall.Wrap("list partitions", err)
	}
	parts := make(map[int32]*Partition, len(rows))
	for _, row := range rows {
		parts[int32(row.Number)], err = c.Adopt(ctx, q, row)
		if err != nil {
			return nil, err
		}
	}
	return parts, nil
}

// unlistedChanged reports whether a cached unlisted partition of q is gone, or has another id or number.
func (c *Catalog) unlistedChanged(ctx context.Context, q *Queue) (bool, error) {
	if !q.hasUnlisted() {
		return false, nil
	}
	for parts := range slices.Chunk(c.unlisted.of(q), partitionsPerLookup) {
		names := make([]string, len(parts))
		for i, p := range parts {
			names[i] = p.Name
		}
		rows, err := c.db.PartitionsByName(ctx, q.ID, names)
		if err != nil {
			return false, dbcall.Wrap("look up partitions", err)
		}
		if !slices.EqualFunc(parts, rows, func(p *Partition, r store.PartitionRow) bool { return p.ID == r.ID && int(p.Number) == r.Number }) {
			return true, nil
		}
	}
	return false, nil
}

// followGrowth updates the partition counts of the cached large queues, which the catalog version does
// not follow.
func (c *Catalog) followGrowth(ctx context.Context) error {
	var queues []queentype.Queue
	c.mu.RLock()
	for _, q := range c.byTopic {
		if d := q.Desc.Load(); large(d) {
			queues = append(queues, *d)
		}
	}
	c.mu.RUnlock()
	queues, err := c.withCurrentCounts(ctx, queues)
	if err != nil {
		return err
	}
	for _, d := range queues {
		if q := c.Cached(queentype.QueueRef{TopicID: d.TopicID}); q != nil {
			c.noteGrowth(q, d.Partitions)
			q.setFreeNumbers(d.FreeNumbers)
		}
	}
	return nil
}
