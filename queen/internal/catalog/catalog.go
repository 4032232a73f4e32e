package catalog

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/groupcommit"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Catalog caches queues and partitions. A miss always queries PostgreSQL. It is safe for
// concurrent use.
type Catalog struct {
	listed        atomic.Pointer[queueList] // the last list of all queues
	db            *store.DB
	partitionsMax int // evict queues beyond this many cached partitions
	// Retry repeats a SQL call until its outcome is known. Set it before first use.
	Retry func(context.Context, func(context.Context) error) error
	// OnDedupDisabled is called for each partition whose dedup window becomes 0. Set it before
	// first use.
	OnDedupDisabled func(partition int64)
	// OnDeleted is called for each cached queue found to be deleted. Set it before first use.
	OnDeleted func(*Queue)

	deletions deletionCheck
	unlisted  *partitionCache
	growths   atomic.Int64 // how often a large queue was found to have more partitions

	ownChanges atomic.Int64
	refreshes  *groupcommit.Queue[*error] // runs refresh

	mu         sync.RWMutex
	byName     map[string]*Queue
	byTopic    map[uuid.UUID]*Queue
	partitions int    // sum of Queue.counted
	largest    *Queue // nil, or a cached queue that partitionsMax does not apply to; see evictLocked

	loading     sync.Mutex   // serializes loads, so concurrent misses of one queue share a query
	version     int64        // catalog version last seen; owned by refresh
	epoch       int32        // database epoch of version; written by refresh, under loading
	SeenVersion atomic.Int64 // epoch and version combined; see CatalogVersion
}

// New returns an empty Catalog that evicts queues once they list more than partitionsMax
// partitions. It also holds a quarter as many unlisted ones.
func New(db *store.DB, partitionsMax int) *Catalog {
	c := &Catalog{
		db: db, partitionsMax: partitionsMax, epoch: db.Incarnation().Epoch,
		byName: map[string]*Queue{}, byTopic: map[uuid.UUID]*Queue{},
		unlisted:        newPartitionCache(partitionsMax / 4),
		Retry:           func(ctx context.Context, call func(context.Context) error) error { return call(ctx) },
		OnDedupDisabled: func(int64) {},
		OnDeleted:       func(*Queue) {},
		deletions:       deletionCheck{running: make(chan struct{}, 1), epoch: db.Incarnation().Epoch},
	}
	c.refreshes = groupcommit.NewSerial(func(ctx context.Context, results []*error) {
		err := c.refresh(ctx)
		for _, result := range results {
			*result = err
		}
	})
	return c
}

// Cached returns the cached queue or nil, without querying PostgreSQL.
func (c *Catalog) Cached(ref queentype.QueueRef) *Queue {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if ref.Name != "" {
		return c.byName[ref.Name]
	}
	return c.byTopic[ref.TopicID]
}

// LookUp resolves refs in order and looks up all misses in one query. An unknown queue is
// nil. Readers call SyncDeletions first.
func (c *Catalog) LookUp(ctx context.Context, refs []queentype.QueueRef) ([]*Queue, error) {
	out := make([]*Queue, len(refs))
	missing := false
	for i, r := range refs {
		out[i] = c.Cached(r)
		missing = missing || out[i] == nil
	}
	if !missing {
		return out, nil
	}
	c.loading.Lock()
	defer c.loading.Unlock()
	var names []string
	var ids []uuid.UUID
	for i, r := range refs {
		if out[i] != nil {
			continue
		}
		out[i] = c.Cached(r)
		if out[i] != nil {
			continue
		}
		switch {
		case r.Name == "":
			ids = append(ids, r.TopicID)
		case queentype.ValidateName("queue", r.Name) == nil: // an invalid name could fail the whole query
			names = append(names, r.Name)
		}
	}
	if len(names)+len(ids) == 0 {
		return out, nil
	}
	rows, err := c.db.Queues(ctx, names, ids)
	if err != nil {
		return nil, dbcall.Wrap("look up queues", err)
	}
	for _, row := range rows {
		if _, err := c.load(ctx, row); err != nil {
			return nil, err
		}
	}
	for i, r := range refs {
		if out[i] == nil {
			out[i] = c.Cached(r)
		}
	}
	return out, nil
}

// Queue resolves ref, or returns ErrUnknownQueue or ErrUnknownQueueID.
func (c *Catalog) Queue(ctx context.Context, ref queentype.QueueRef) (*Queue, error) {
	if err := c.SyncDeletions(ctx); err != nil {
		return nil, err
	}
	return c.QueueUnchecked(ctx, ref)
}

// QueueUnchecked is Queue without SyncDeletions, for writes and for callers that have run
// it.
func (c *Catalog) QueueUnchecked(ctx context.Context, ref queentype.QueueRef) (*Queue, error) {
	if q := c.Cached(ref); q != nil {
		return q, nil
	}
	qs, err := c.LookUp(ctx, []queentype.QueueRef{ref})
	if err != nil {
		return nil, err
	}
	if qs[0] == nil {
		return nil, UnknownQueueError(ref)
	}
	return qs[0], nil
}

// Partition resolves a partition by number.
func (c *Catalog) Partition(ctx context.Context, ref queentype.PartitionRef) (*Partition, error) {
	return c.Resolver(1, func(int) queentype.QueueRef { return ref.Queue }).Partition(ctx, ref)
}

// load caches a queue row and any new partitions. It uses parts if possible and queries
// the rest. The caller holds loading.
func (c *Catalog) load(ctx context.Context, row store.QueueRow, parts ...store.PartitionRow) (*Queue, error) {
	return c.loadInto(ctx, c.Cached(queentype.QueueRef{TopicID: row.TopicID}), row, parts...)
}

// loadInto is load for a caller that has looked the queue up. q is nil if it was not cached. A
// second lookup could miss q, and its newer version, because Invalidate does not take loading.
func (c *Catalog) loadInto(ctx context.Context, q *Queue, row store.QueueRow, parts ...store.PartitionRow) (*Queue, error) {
	d := describeRow(row)
	// Its list of partitions must go or come back, or it was a topic whose partition may have a new name.
	if q != nil && (q.sparse != Sparse(&d) || q.Desc.Load().Fixed != d.Fixed) && row.Version >= q.version.Load() {
		c.Invalidate(q)
		q = nil
	}
	if q == nil {
		q = &Queue{ID: row.ID, Topic: d.TopicID, unlisted: c.unlisted, sparse: Sparse(&d), placing: make(chan struct{}, 1)}
		q.creator = groupcommit.NewSerial(func(ctx context.Context, requests []*creation) { c.create(ctx, q, requests) })
	}
	if row.Version >= q.version.Load() { // never replace a newer row
		was := q.Desc.Swap(&d)
		q.version.Store(row.Version)
		if was != nil {
			c.reconfigured(q, &was.Options, &d.Options)
			c.keepCount(q, was)
		}
	}
	if len(parts) > 0 && parts[0].Number == q.PartitionCount() && parts[0].Number < q.listLimit() {
		if err := q.Grow(parts); err != nil {
			return nil, err
		}
	}
	if q.PartitionCount() < min(d.Partitions, q.listLimit()) {
		if err := c.loadNewPartitions(ctx, q); err != nil {
			return nil, err
		}
	}
	if row.Version == q.version.Load() {
		q.Routing.Store(routingOf(&row, &d))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if old := c.byName[d.Name]; old != nil && old != q {
		c.dropLocked(old)
	}
	size := q.PartitionCount()
	c.partitions += size - q.counted
	q.counted = size
	c.byName[d.Name], c.byTopic[d.TopicID] = q, q
	c.evictLocked(q)
	return q, nil
}

// evictLocked evicts arbitrary queues other than loaded until the cache is within its limit. They
// are reloaded on demand. The largest queue stays and does not count if it alone exceeds the
// limit. Otherwise it and the other queues would evict each other, and each reload of its
// partitions would hold loading for seconds.
func (c *Catalog) evictLocked(loaded *Queue) {
	if loaded.counted > c.partitionsMax && (c.largest == nil || loaded.counted > c.largest.counted) {
		c.largest = loaded
	}
	limit := c.partitionsMax
	if c.largest != nil {
		limit += c.largest.counted
	}
	for _, q := range c.byName {
		if c.partitions <= limit {
			break
		}
		if q != loaded && q != c.largest {
			c.dropLocked(q)
		}
	}
}

// reconfigured calls OnDedupDisabled if the change turned deduplication off.
func (c *Catalog) reconfigured(q *Queue, was, is *queentype.QueueOptions) {
	if was.DedupWindowSeconds == 0 || is.DedupWindowSeconds != 0 {
		return
	}
	for _, p := range q.CachedPartitions() {
		c.OnDedupDisabled(p.ID)
	}
}

// keepCount compares a large queue's partition count with that of its previous description. Rows of
// one version can have different counts, so the higher one stays.
func (c *Catalog) keepCount(q *Queue, was *queentype.Queue) {
	if !large(was) {
		return
	}
	if q.Desc.Load().Partitions > was.Partitions {
		c.growths.Add(1)
	}
	q.raiseCount(was.Partitions)
}

// loadNewPartitions reads the listed partitions of q that are not cached yet. The caller holds
// loading.
func (c *Catalog) loadNewPartitions(ctx context.Context, q *Queue) error {
	if q.sparse {
		return nil
	}
	rows, err := c.db.Partitions(ctx, q.ID, q.PartitionCount(), q.listLimit())
	if err != nil {
		return dbcall.Wrap("list partitions", err)
	}
	return q.Grow(rows)
}

// Reload reads a queue's row and partitions again.
func (c *Catalog) Reload(ctx context.Context, q *Queue) error {
	c.loading.Lock()
	defer c.loading.Unlock()
	rows, err := c.db.Queues(ctx, nil, []uuid.UUID{q.Topic})
	if err != nil {
		return dbcall.Wrap("look up queue", err)
	}
	if len(rows) == 0 {
		c.removeLocked(q.Topic)
		return UnknownQueueError(queentype.QueueRef{Name: q.Name()})
	}
	cached, err := c.load(ctx, rows[0])
	if err == nil && cached != q { // q was evicted, but writes in flight still refer to it
		q.Desc.Store(cached.Desc.Load())
		if !cached.sparse {
			err = c.loadNewPartitions(ctx, q)
		}
		if err == nil {
			q.Routing.Store(cached.Routing.Load())
		}
	}
	return err
}

// Invalidate evicts a queue. The next lookup reloads it.
func (c *Catalog) Invalidate(q *Queue) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dropLocked(q)
}

func (c *Catalog) dropLocked(q *Queue) {
	if c.byTopic[q.Topic] == q {
		delete(c.byTopic, q.Topic)
		c.partitions -= q.counted
		q.counted = 0
	}
	if c.largest == q {
		c.largest = nil
	}
	if c.byName[q.Name()] == q {
		delete(c.byName, q.Name())
	}
}

// PartitionByName finds a partition without creating it. Callers run SyncDeletions first.
func (c *Catalog) PartitionByName(ctx context.Context, queueName, name string) (*Partition, error) {
	if err := queentype.ValidateName("queue", queueName); err != nil {
		return nil, err
	}
	if name == "" {
		name = queentype.DefaultPartition
	}
	q, err := c.QueueUnchecked(ctx, queentype.QueueRef{Name: queueName})
	if err != nil {
		return nil, err
	}
	if p := q.StablePartition(name); p != nil {
		return p, nil
	}
	var p *Partition
	if queentype.ValidateName("partition", name) == nil { // an invalid name could fail the query
		p, err = c.findByName(ctx, q, name)
	}
	if p == nil && err == nil {
		err = fmt.Errorf("%w: %q has no partition %q%s", queentype.ErrUnknownPartition, queueName, name, queentype.SpaceHint(name))
	}
	return p, err
}

// findByName looks up a partition that is not cached, and returns nil if there is none.
func (c *Catalog) findByName(ctx context.Context, q *Queue, name string) (*Partition, error) {
	row, err := c.db.PartitionByName(ctx, q.ID, name)
	if errors.Is(err, store.ErrNotFound) {
		return nil, c.Reload(ctx, q) // which reports a deleted queue
	}
	if err != nil {
		return nil, dbcall.Wrap("look up partition", err)
	}
	return c.Adopt(ctx, q, row)
}
