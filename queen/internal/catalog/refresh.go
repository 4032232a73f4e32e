package catalog

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/task"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// ResetWatermarks clears all cached watermarks. Call it when the database epoch changes,
// because logs may have become shorter.
func (c *Catalog) ResetWatermarks() {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, q := range c.byTopic {
		for _, p := range q.listed() {
			p.resetWatermarks()
		}
	}
	for _, p := range c.unlisted.of(nil) {
		p.resetWatermarks()
	}
}

// changeCheckTimeout limits the queries of reloadChanged, so that Metadata is still served while PostgreSQL is slow.
const changeCheckTimeout = time.Second

// reloadChanged reloads those of the queues that have grown or have new options. It skips nil ones, and keeps
// the cache if PostgreSQL does not respond.
//
// A count must not go back from one broker to the next. librdkafka rejoins its group for a new partition,
// asks the coordinator for the partitions to assign, and does not rejoin again if that list was stale.
// Options must not go back either, because clients read them, change one and write all back.
func (c *Catalog) reloadChanged(ctx context.Context, queues []*Queue) {
	byTopic := make(map[uuid.UUID]*Queue, len(queues))
	for _, q := range queues {
		if q != nil {
			byTopic[q.Topic] = q
		}
	}
	if len(byTopic) == 0 || c.deletions.suspended() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, changeCheckTimeout)
	defer cancel()
	rows, _ := c.db.QueueCounts(ctx, slices.Collect(maps.Keys(byTopic))) // the store logs a failure
	for _, row := range rows {
		if q := byTopic[row.TopicID]; row.Partitions > q.Describe().Partitions || row.Version > q.version.Load() {
			_ = c.Reload(ctx, q) // the next refresh repeats it
		}
	}
}

// OwnChanges counts the changes of existing queues that this broker has made. Other brokers have them after Sync.
func (c *Catalog) OwnChanges() int64 { return c.ownChanges.Load() }

// Sync applies all changes that were committed before the call. Concurrent callers share the queries.
func (c *Catalog) Sync(ctx context.Context) (err error) {
	c.refreshes.Do(ctx, &err)
	return err
}

// refresh applies changes made by other brokers. It costs one small query if there are
// none, and another if a large queue is cached.
func (c *Catalog) refresh(ctx context.Context) error {
	if err := c.followVersion(ctx); err != nil {
		return err
	}
	err := c.followGrowth(ctx)
	c.SeenVersion.Store(int64(c.epoch)<<40 ^ (c.version + c.growths.Load()))
	return err
}

// followVersion applies the changes that have raised the catalog version.
func (c *Catalog) followVersion(ctx context.Context) error {
	v, err := c.db.CatalogVersion(ctx)
	if err != nil {
		return dbcall.Wrap("read catalog version", err)
	}
	epoch := c.db.Incarnation().Epoch
	if v == c.version && epoch == c.epoch {
		return nil
	}
	c.loading.Lock()
	defer c.loading.Unlock()
	ids := c.topics()
	done := len(ids) == 0
	// With more changes than cached queues, reloading the cache is cheaper.
	if !done && c.version != 0 && epoch == c.epoch && v-c.version <= int64(len(ids)) {
		v, done, err = c.followChanges(ctx)
	}
	if err == nil && !done {
		err = c.reloadQueues(ctx, ids, epoch != c.epoch)
	}
	if err != nil {
		return err
	}
	c.version, c.epoch = v, epoch
	return nil
}

// topics lists the cached queues.
func (c *Catalog) topics() []uuid.UUID {
	c.mu.RLock()
	defer c.mu.RUnlock()
	ids := make([]uuid.UUID, 0, len(c.byTopic))
	for id := range c.byTopic {
		ids = append(ids, id)
	}
	return ids
}

// followChanges applies the changes since c.version and returns the version reached. all
// is false if a tombstone was purged in the meantime, so a deletion may have been missed.
// The caller holds loading.
func (c *Catalog) followChanges(ctx context.Context) (version int64, all bool, err error) {
	changes, err := c.db.ChangedQueues(ctx, c.version)
	if err != nil {
		return 0, false, dbcall.Wrap("list changed queues", err)
	}
	for _, row := range changes.Queues {
		q := c.Cached(queentype.QueueRef{TopicID: row.TopicID})
		switch {
		case q == nil:
		case row.Deleted():
			c.removeLocked(row.TopicID)
		default:
			if _, err := c.load(ctx, row); err != nil {
				return 0, false, err
			}
		}
	}
	return changes.Version, !changes.Swept, nil
}

// reloadQueues reloads the given queues and removes those that no longer exist. The caller
// holds loading.
func (c *Catalog) reloadQueues(ctx context.Context, ids []uuid.UUID, epochChanged bool) error {
	rows, err := c.db.Queues(ctx, nil, ids)
	if err != nil {
		return dbcall.Wrap("look up queues", err)
	}
	alive := make(map[uuid.UUID]bool, len(rows))
	for _, row := range rows {
		alive[row.TopicID] = true
		if epochChanged {
			if err := c.revalidate(ctx, row); err != nil {
				return err
			}
		}
		if _, err := c.load(ctx, row); err != nil {
			return err
		}
	}
	for _, id := range ids {
		if !alive[id] {
			c.removeLocked(id)
		}
	}
	return nil
}

// revalidate evicts a queue whose partitions differ in a new database epoch. The numbers
// and ids of lost partitions may have been reused. The caller holds loading.
func (c *Catalog) revalidate(ctx context.Context, row store.QueueRow) error {
	q := c.Cached(queentype.QueueRef{TopicID: row.TopicID})
	if q == nil {
		return nil
	}
	q.version.Store(0) // lost commits may have had higher versions
	rows, err := c.db.Partitions(ctx, q.ID, 0, q.listLimit())
	if err != nil {
		return dbcall.Wrap("list partitions", err)
	}
	changed, err := c.unlistedChanged(ctx, q)
	changed = changed || row.Partitions < q.Desc.Load().Partitions
	for i, p := range q.listed() {
		changed = changed || i >= len(rows) || rows[i].ID != p.ID || rows[i].Name != p.Name
	}
	if changed {
		c.Invalidate(q)
	}
	return err
}

// Task keeps the cache fresh.
func (c *Catalog) Task(interval, timeout time.Duration) task.Task {
	return task.Task{Name: "catalog", Every: interval, FixedRate: true, Round: func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		if err := c.ResumeDeletionChecks(ctx); err != nil {
			return err
		}
		return c.Sync(ctx)
	}}
}
