package catalog

import (
	"context"
	"errors"
	"fmt"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// EnsurePartition resolves a partition by name, creating the queue and partition on first
// use. after holds the request's remaining messages. Their missing partitions are created
// in the same commit.
func (c *Catalog) EnsurePartition(ctx context.Context, queueName, name string, after ...queentype.Message) (*Partition, error) {
	q := c.Cached(queentype.QueueRef{Name: queueName})
	if q != nil {
		if p := q.PartitionByName(name); p != nil {
			return p, nil
		}
	}
	if q == nil {
		var err error
		q, err = c.QueueUnchecked(ctx, queentype.QueueRef{Name: queueName})
		if err != nil && !errors.Is(err, queentype.ErrUnknownQueue) {
			return nil, err
		}
	}
	if q != nil && q.Describe().Fixed {
		if p := q.PartitionByName(name); p != nil {
			return p, nil
		}
		if err := c.SyncDeletions(ctx); err != nil {
			return nil, err
		}
		if q.Deleted.Load() {
			return c.EnsurePartition(ctx, queueName, name, after...)
		}
		valid := `"0"`
		if n := q.Describe().Partitions; n > 1 {
			valid = fmt.Sprintf(`"0" to "%d"`, n-1)
		}
		return nil, fmt.Errorf("%w: %q is a Kafka topic with a fixed set of partitions, and has no partition %q; "+
			"omit the partition, use %s, or push to a new queue, which accepts any partition name",
			queentype.ErrUnknownPartition, queueName, name, valid)
	}
	epoch, more := c.db.Incarnation().Epoch, q.missingPartitions(queueName, name, after)
	if q != nil {
		r := &creation{names: append([]string{name}, more...)}
		q.creator.Do(ctx, r)
		if r.first != nil || r.err != nil {
			return r.first, r.err
		}
		// The queue was deleted or has become large, or the database epoch has changed.
	}
	if len(more) > 0 {
		var row store.QueueRow
		if err := c.Retry(ctx, func(ctx context.Context) (err error) {
			row, err = c.db.EnsurePartitions(ctx, queueName, append([]string{name}, more...))
			return err
		}); err != nil {
			return nil, dbcall.Wrap("create partitions", err)
		}
		if p, err := c.loadNamed(ctx, epoch, row, name); p != nil || err != nil {
			return p, err
		}
	}
	var row store.QueueRow
	var part store.PartitionRow
	if err := c.Retry(ctx, func(ctx context.Context) (err error) {
		row, part, err = c.db.EnsurePartition(ctx, queueName, name)
		return err
	}); err != nil {
		return nil, dbcall.Wrap("create partition", err)
	}
	if p, err := c.loadNamed(ctx, epoch, row, part.Name, part); p != nil || err != nil {
		return p, err
	}
	return c.EnsurePartition(ctx, queueName, name, after...) // deleted in the meantime: create it again
}

// creation is one request's part of a shared call that creates partitions of a queue.
type creation struct {
	names []string

	first *Partition // the one named names[0]
	err   error
}

// create is the call of Queue.creator.
func (c *Catalog) create(ctx context.Context, q *Queue, requests []*creation) {
	var names []string
	for _, r := range requests {
		names = append(names, r.names...)
	}
	if !q.hasUnlisted() {
		c.createListed(ctx, q, names, requests)
		return
	}
	var rows []store.PartitionRow
	var parts map[string]*Partition
	err := dbcall.Wrap("create partitions", c.Retry(ctx, func(ctx context.Context) (err error) {
		rows, err = c.db.CreatePartitions(ctx, q.ID, names)
		return err
	}))
	if err == nil {
		parts, err = c.adoptAll(ctx, q, rows)
	}
	if errors.Is(err, queentype.ErrUnknownQueue) {
		err = nil
	}
	for _, r := range requests {
		r.first, r.err = parts[r.names[0]], err
	}
}

// createListed is create for a queue whose partitions all brokers list. Kafka clients see their number, so
// the commit is synchronous.
func (c *Catalog) createListed(ctx context.Context, q *Queue, names []string, requests []*creation) {
	epoch := c.db.Incarnation().Epoch
	var row store.QueueRow
	err := dbcall.Wrap("create partitions", c.Retry(ctx, func(ctx context.Context) (err error) {
		row, err = c.db.EnsurePartitions(ctx, q.Name(), names)
		return err
	}))
	for _, r := range requests {
		if err == nil {
			r.first, err = c.loadNamed(ctx, epoch, row, r.names[0])
		}
		r.err = err
	}
}

// loadNamed loads a row that was read without holding loading, and returns one of its
// partitions. epoch is the database epoch from before that read. The result is nil if there is no
// such partition or the queue has been deleted since.
func (c *Catalog) loadNamed(ctx context.Context, epoch int32, row store.QueueRow, name string, parts ...store.PartitionRow) (*Partition, error) {
	c.loading.Lock()
	defer c.loading.Unlock()
	q := c.Cached(queentype.QueueRef{TopicID: row.TopicID})
	mayBeLost := epoch != c.db.Incarnation().Epoch // in a failover or restore
	if mayBeLost {
		parts = nil
	}
	// The catalog skips the changes and the deletion of a queue that is not cached, so row may be stale.
	if q == nil || mayBeLost {
		rows, err := c.db.Queues(ctx, nil, []uuid.UUID{row.TopicID})
		if err != nil || len(rows) == 0 {
			return nil, dbcall.Wrap("look up queue", err)
		}
		row = rows[0]
	}
	q, err := c.loadInto(ctx, q, row, parts...)
	if err == nil && len(parts) > 0 && parts[0].Number >= q.listLimit() {
		return c.Adopt(ctx, q, parts[0])
	}
	if err == nil && q.sparse {
		return c.findByName(ctx, q, name)
	}
	if err == nil && q.PartitionByName(name) == nil { // the row is older than the partition
		err = c.loadNewPartitions(ctx, q)
	}
	if err != nil {
		return nil, err
	}
	return q.PartitionByName(name), nil
}
