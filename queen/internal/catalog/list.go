package catalog

import (
	"cmp"
	"context"
	"slices"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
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

// namedQueuesMax is the number of queues above which the list of all is cheaper than reading each.
const namedQueuesMax = 100

// QueuesIncluding is AllQueues for a caller that needs only the named queues. It may leave out the others.
func (c *Catalog) QueuesIncluding(ctx context.Context, names ...string) ([]queentype.Queue, error) {
	if len(names) > namedQueuesMax {
		return c.AllQueues(ctx)
	}
	// An invalid name could fail the query.
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return queentype.ValidateName("queue", name) != nil })
	rows, err := c.db.Queues(ctx, names, nil)
	return describeLive(rows), dbcall.Wrap("look up queues", err)
}

// StoredQueue reads a queue from PostgreSQL, or returns ErrUnknownQueue. Unlike Queue, it has the latest changes
// of other brokers, and loads no partitions.
func (c *Catalog) StoredQueue(ctx context.Context, name string) (queentype.Queue, error) {
	found, err := c.QueuesIncluding(ctx, name)
	if len(found) == 0 {
		return queentype.Queue{}, cmp.Or(err, UnknownQueueError(queentype.QueueRef{Name: name}))
	}
	return found[0], err
}

// describeLive describes the rows that are not tombstones, by name.
func describeLive(rows []store.QueueRow) []queentype.Queue {
	queues := make([]queentype.Queue, 0, len(rows))
	for i := range rows {
		if !rows[i].Deleted() {
			queues = append(queues, describeRow(rows[i]))
		}
	}
	slices.SortFunc(queues, func(a, b queentype.Queue) int { return cmp.Compare(a.Name, b.Name) })
	return queues
}

// AllQueues lists every queue by name. The slice is shared and must not be modified. Only the queues
// that have changed since the last call are read again.
func (c *Catalog) AllQueues(ctx context.Context) ([]queentype.Queue, error) {
	epoch := c.db.Incarnation().Epoch
	version, err := c.db.CatalogVersion(ctx) // read first, so the list is at least this new
	if err != nil {
		return nil, dbcall.Wrap("list queues", err)
	}
	l := c.listed.Load()
	// With more changes than queues, reading all is cheaper.
	if l != nil && l.epoch == epoch && l.version < version && version-l.version <= int64(len(l.queues)) {
		changes, err := c.db.ChangedQueues(ctx, l.version)
		if err != nil {
			return nil, dbcall.Wrap("list queues", err)
		}
		if !changes.Swept && c.db.Incarnation().Epoch == epoch {
			version = changes.Version
			l = &queueList{epoch: epoch, version: version, queues: withChanges(l.queues, changes.Queues)}
			c.listed.Store(l)
		}
	}
	if l != nil && l.epoch == epoch && l.version == version {
		return c.withCurrentCounts(ctx, l.queues)
	}
	rows, err := c.db.AllQueues(ctx)
	if err != nil {
		return nil, dbcall.Wrap("list queues", err)
	}
	out := describeLive(rows)
	c.listed.Store(&queueList{epoch: epoch, version: version, queues: out})
	return out, nil
}

// withChanges returns a copy of a list by name, in which the changed rows replace, add or remove their queues.
func withChanges(queues []queentype.Queue, changed []store.QueueRow) []queentype.Queue {
	outdated := make(map[int64]bool, len(changed))
	for i := range changed {
		outdated[changed[i].ID] = true
	}
	live := describeLive(changed)
	out := make([]queentype.Queue, 0, len(queues)+len(live))
	for i := range queues {
		for len(live) > 0 && live[0].Name < queues[i].Name {
			out, live = append(out, live[0]), live[1:]
		}
		if !outdated[queues[i].ID] {
			out = append(out, queues[i])
		}
	}
	return append(out, live...)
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
