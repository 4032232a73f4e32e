package catalog

import (
	"context"
	"fmt"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
)

// Resolver resolves the partitions of one request. It batches cache misses and remembers
// the results, so a request that names many unknown queues or partitions costs few
// queries. It is not safe for concurrent use.
type Resolver struct {
	c   *Catalog
	n   int                          // number of items in the request
	ref func(int) queentype.QueueRef // returns the queue of an item

	synced     bool // SyncDeletions has run, or is not needed
	prefetched bool
	absent     map[queentype.QueueRef]error // failed lookups
	reloaded   map[*Queue]error             // queues already reloaded to find a partition
	numbered   numberedPage                 // the last lookup of unlisted partitions
}

// numberedPage holds the partitions of a queue with numbers in [from, to).
type numberedPage struct {
	queue    *Queue
	from, to int32
	parts    map[int32]*Partition
}

// lookupBatchSize is how many queues one statement looks up.
const lookupBatchSize = 1000

// Resolver returns a Resolver for a request of n items, where item i names queue ref(i).
func (c *Catalog) Resolver(n int, ref func(int) queentype.QueueRef) *Resolver {
	return &Resolver{c: c, n: n, ref: ref}
}

// WriteResolver is Resolver without SyncDeletions, for a request whose SQL detects a
// deleted queue.
func (c *Catalog) WriteResolver(n int, ref func(int) queentype.QueueRef) *Resolver {
	return &Resolver{c: c, n: n, ref: ref, synced: true}
}

// Reset forgets the failed lookups, so that they are made again.
func (r *Resolver) Reset() { r.prefetched, r.absent, r.reloaded = false, nil, nil }

// Partition resolves a partition by number.
func (r *Resolver) Partition(ctx context.Context, ref queentype.PartitionRef) (*Partition, error) {
	if !r.synced {
		if err := r.c.SyncDeletions(ctx); err != nil {
			return nil, err
		}
		r.synced = true
	}
	q := r.c.Cached(ref.Queue)
	if q == nil {
		r.prefetch(ctx)
		if err := r.absent[ref.Queue]; err != nil {
			return nil, err
		}
		var err error
		q, err = r.c.QueueUnchecked(ctx, ref.Queue)
		if err != nil {
			return nil, err
		}
	}
	if p := q.Partition(ref.Number); p != nil {
		return p, nil
	}
	errUnknown := fmt.Errorf("%w: %s has no partition %d", queentype.ErrUnknownPartition, q.Name(), ref.Number)
	if ref.Number < 0 {
		return nil, errUnknown
	}
	if p, err := r.unlisted(ctx, q, ref.Number); p != nil || err != nil {
		return p, err
	}
	// Another broker may have just created it.
	err, done := r.reloaded[q]
	if !done {
		if r.reloaded == nil {
			r.reloaded = map[*Queue]error{}
		}
		err = r.c.ensureFirstPartition(ctx, q)
		if err == nil {
			err = r.c.Reload(ctx, q)
		}
		r.reloaded[q] = err
		if q.Deleted.Load() { // a new queue may have its name
			r.prefetched = false
			return r.Partition(ctx, ref)
		}
	}
	if err != nil {
		return nil, err
	}
	if p := q.Partition(ref.Number); p != nil {
		return p, nil
	}
	if p, err := r.unlisted(ctx, q, ref.Number); p != nil || err != nil {
		return p, err
	}
	return nil, errUnknown
}

// unlisted looks a partition up if the queue is known to have it, but does not list it.
func (r *Resolver) unlisted(ctx context.Context, q *Queue, number int32) (*Partition, error) {
	if int(number) < q.listLimit() || int(number) >= q.Desc.Load().Partitions {
		return nil, nil
	}
	if page := &r.numbered; page.queue != q || number < page.from || number >= page.to {
		n := min(partitionsPerLookup, q.Desc.Load().Partitions-int(number))
		if q.sparse { // later requests cannot use the others
			n = min(n, 4*r.n)
		}
		parts, err := r.c.loadNumbered(ctx, q, number, n)
		if err != nil {
			return nil, err
		}
		*page = numberedPage{q, number, number + int32(n), parts}
	}
	return r.numbered.parts[number], nil
}

// prefetch looks up all of the request's uncached queues, once.
func (r *Resolver) prefetch(ctx context.Context) {
	if r.prefetched {
		return
	}
	r.prefetched, r.absent = true, map[queentype.QueueRef]error{}
	var batch []queentype.QueueRef
	var failed error // after a failure, later batches are not queried
	flush := func() {
		var found []*Queue
		if failed == nil {
			found, failed = r.c.LookUp(ctx, batch)
		}
		for i, ref := range batch {
			switch {
			case failed != nil:
				r.absent[ref] = failed
			case found[i] == nil:
				r.absent[ref] = UnknownQueueError(ref)
			default:
				delete(r.absent, ref)
			}
		}
		batch = batch[:0]
	}
	for i := range r.n {
		ref := r.ref(i)
		if _, done := r.absent[ref]; done || r.c.Cached(ref) != nil {
			continue
		}
		r.absent[ref] = nil // pending
		batch = append(batch, ref)
		if len(batch) == lookupBatchSize {
			flush()
		}
	}
	if len(batch) > 0 {
		flush()
	}
}

// ensureFirstPartition creates the default partition of a queue that has none. Kafka
// clients are told that every queue has a partition 0, so it must exist once they use it.
func (c *Catalog) ensureFirstPartition(ctx context.Context, q *Queue) error {
	if q.PartitionCount() > 0 || q.sparse {
		return nil
	}
	return dbcall.Wrap("create first partition", c.Retry(ctx, func(ctx context.Context) error {
		return c.db.EnsureFirstPartition(ctx, q.ID, queentype.DefaultPartition)
	}))
}
