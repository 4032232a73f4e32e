package catalog

import (
	"context"
	"slices"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
)

// CatalogVersion returns a cached value that changes about a second after any broker
// changes a queue or its partitions. Compare it for equality only.
func (c *Catalog) CatalogVersion() int64 { return c.SeenVersion.Load() }

// queueList is a snapshot of all queues at a database epoch and catalog version.
type queueList struct {
	epoch   int32
	version int64
	queues  []queentype.Queue
}

// AllQueues lists every queue by name. The slice is shared and must not be modified. It is
// reused while PostgreSQL reports the same catalog version.
func (c *Catalog) AllQueues(ctx context.Context) ([]queentype.Queue, error) {
	epoch := c.db.Incarnation().Epoch
	version, err := c.db.CatalogVersion(ctx) // read first, so the list is at least this new
	if err != nil {
		return nil, dbcall.Wrap("list queues", err)
	}
	if l := c.listed.Load(); l != nil && l.epoch == epoch && l.version == version {
		return c.withCurrentCounts(ctx, l.queues)
	}
	rows, err := c.db.AllQueues(ctx)
	if err != nil {
		return nil, dbcall.Wrap("list queues", err)
	}
	out := make([]queentype.Queue, len(rows))
	for i, r := range rows {
		out[i] = describeRow(r)
	}
	c.listed.Store(&queueList{epoch: epoch, version: version, queues: out})
	return out, nil
}

// withCurrentCounts returns queues, or a copy if a large queue has changed its size.
func (c *Catalog) withCurrentCounts(ctx context.Context, queues []queentype.Queue) ([]queentype.Queue, error) {
	var ids []uuid.UUID
	var index map[uuid.UUID]int
	for i := range queues {
		if large(&queues[i]) {
			if index == nil {
				index = map[uuid.UUID]int{}
			}
			ids, index[queues[i].TopicID] = append(ids, queues[i].TopicID), i
		}
	}
	if ids == nil {
		return queues, nil
	}
	rows, err := c.db.QueueCounts(ctx, ids)
	if err != nil {
		return nil, dbcall.Wrap("count partitions", err)
	}
	copied := false
	for _, row := range rows {
		if i := index[row.TopicID]; queues[i].Partitions != row.Partitions || queues[i].FreeNumbers != row.FreeNumbers {
			if !copied {
				queues, copied = slices.Clone(queues), true
			}
			queues[i].Partitions, queues[i].FreeNumbers = row.Partitions, row.FreeNumbers
		}
	}
	return queues, nil
}
