package catalog

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/groupcommit"
	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Queue is a cached queue.
type Queue struct {
	ID         int64                           // row id
	Topic      uuid.UUID                       // Kafka topic id
	Desc       atomic.Pointer[queentype.Queue] // replaced, never modified in place
	Deleted    atomic.Bool                     // tells requests that resolved the queue earlier
	RoundRobin atomic.Uint32                   // counter for choosing the next partition
	Routing    atomic.Pointer[Routing]         // replaced after the partitions that it counts are cached

	// Outbox is from any earlier search for the queue's rows in the outbox, or nil.
	Outbox atomic.Pointer[store.OutboxHorizon]

	mirroredAt atomic.Pointer[time.Time] // when a reload began that confirmed Desc.Mirrored

	placing chan struct{} // lets one write at a time change the placement of keys; nil in a placeholder
	strays  strayKeys

	version atomic.Int64 // catalog version of Desc; stored after it, under Catalog.loading
	counted int          // share of Catalog.partitions; guarded by Catalog.mu

	sparse   bool            // immutable; see Sparse
	unlisted *partitionCache // shared by all queues; nil in a placeholder
	creator  *groupcommit.Queue[*creation]

	mu     sync.RWMutex
	parts  []*Partition // the listed partitions, by number
	byName map[string]*Partition
	byID   map[int64]*Partition
}

// listedMax is the number of an HTTP queue's partitions that a broker loads with the queue. It looks
// the others up on demand. partitions_announce has the same number. All partitions of a topic are listed.
const listedMax = 1000

// Sparse reports whether a queue's partitions may be deleted, or their numbers have gaps. A broker lists
// none of them. Its readers look each one up anew, because a name or number may have passed to another.
func Sparse(d *queentype.Queue) bool {
	return d.Options.DeleteIdlePartitionsSeconds > 0 || d.FreeNumbers > 0
}

// large reports whether a queue can have unlisted partitions.
func large(d *queentype.Queue) bool { return !d.Fixed && d.Partitions >= listedMax || Sparse(d) }

// listLimit returns the number from which the queue's partitions are unlisted.
func (q *Queue) listLimit() int {
	switch {
	case q.sparse:
		return 0
	case q.Desc.Load().Fixed:
		return math.MaxInt32
	}
	return listedMax
}

// hasUnlisted is large for the queue as it is cached.
func (q *Queue) hasUnlisted() bool { return q.sparse || large(q.Desc.Load()) }

// RequireNumbered returns an error if a Kafka client cannot address the queue's partitions by number.
func (q *Queue) RequireNumbered() error {
	if d := q.Desc.Load(); Sparse(d) {
		return queentype.SparseQueueError(d.Name)
	}
	return nil
}

// Limits on creating partitions for a request's remaining messages.
const (
	createBatchMax = 1000   // partitions created per call
	lookaheadMax   = 10_000 // messages scanned
)

// missingPartitions returns the distinct uncached partitions, other than name, that valid
// messages to the queue need. q is nil if the queue does not exist yet.
func (q *Queue) missingPartitions(queueName, name string, msgs []queentype.Message) (names []string) {
	seen := map[string]bool{name: true}
	for i := range msgs[:min(len(msgs), lookaheadMax)] {
		m := &msgs[i]
		p := cmp.Or(m.Partition, queentype.DefaultPartition)
		if m.Queue != queueName || seen[p] || q != nil && q.PartitionByName(p) != nil || record.ValidateMessage(m) != nil {
			continue
		}
		seen[p] = true
		names = append(names, p)
		if len(names) == createBatchMax {
			break
		}
	}
	return names
}

// Grow adds listed partitions and skips those already cached. rows must be ordered by number.
func (q *Queue) Grow(rows []store.PartitionRow) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.byID == nil {
		q.byName, q.byID = map[string]*Partition{}, map[int64]*Partition{}
	}
	for _, r := range rows {
		if r.Number < len(q.parts) {
			continue
		}
		if r.Number != len(q.parts) {
			return fmt.Errorf("list partitions: %s is missing partition %d", q.Name(), len(q.parts))
		}
		p := NewPartition(q, r)
		q.parts = append(q.parts, p)
		q.byName[p.Name] = p
		q.byID[p.ID] = p
	}
	q.raiseCount(len(q.parts))
	return nil
}

// raiseCount records that the queue has at least n partitions.
func (q *Queue) raiseCount(n int) {
	if q.Desc.Load().Partitions < n {
		q.change(func(d *queentype.Queue) { d.Partitions = max(d.Partitions, n) })
	}
}

// setFreeNumbers records the current count of free numbers, which the catalog version does not follow.
func (q *Queue) setFreeNumbers(n int) {
	if q.sparse && q.Desc.Load().FreeNumbers != n {
		q.change(func(d *queentype.Queue) { d.FreeNumbers = n })
	}
}

// Describe returns the cached description.
func (q *Queue) Describe() queentype.Queue { return *q.Desc.Load() }

// Name returns the queue's name.
func (q *Queue) Name() string { return q.Desc.Load().Name }

// change atomically replaces the description with a copy modified by f.
func (q *Queue) change(f func(*queentype.Queue)) {
	for {
		old := q.Desc.Load()
		d := *old
		f(&d)
		if q.Desc.CompareAndSwap(old, &d) {
			return
		}
	}
}

// PartitionCount returns the number of listed partitions that are cached.
func (q *Queue) PartitionCount() int {
	q.mu.RLock()
	defer q.mu.RUnlock()
	return len(q.parts)
}

// Partition returns the cached partition with number n, or nil.
func (q *Queue) Partition(n int32) *Partition {
	q.mu.RLock()
	defer q.mu.RUnlock()
	if n >= 0 && int(n) < len(q.parts) {
		return q.parts[n]
	}
	if q.sparse {
		return nil
	}
	return q.unlisted.get(partitionKey{queue: q, number: n})
}

// PartitionByName returns the cached partition with that name, or nil.
func (q *Queue) PartitionByName(name string) *Partition {
	q.mu.RLock()
	defer q.mu.RUnlock()
	if p := q.byName[name]; p != nil {
		return p
	}
	p := q.unlisted.get(partitionKey{queue: q, name: name})
	if p != nil && q.sparse && !p.Writing.Load() && time.Since(*p.foundAt.Load()) > sparseCachedFor {
		return nil
	}
	return p
}

// sparseCachedFor is how long writers trust the name of a partition that may be deleted. A write keeps it
// for longer than this, so they seldom find it gone.
const sparseCachedFor = queentype.IdlePartitionSecondsMin * time.Second / 3

// StablePartition is PartitionByName for readers. It returns nil if the name may have passed to another partition.
func (q *Queue) StablePartition(name string) *Partition {
	if q.sparse {
		return nil
	}
	return q.PartitionByName(name)
}

// PartitionByID returns the cached partition with that row id, or nil.
func (q *Queue) PartitionByID(id int64) *Partition {
	q.mu.RLock()
	defer q.mu.RUnlock()
	if p := q.byID[id]; p != nil {
		return p
	}
	return q.unlisted.get(partitionKey{queue: q, id: id})
}

// listed returns the listed partitions by number.
func (q *Queue) listed() []*Partition {
	q.mu.RLock()
	defer q.mu.RUnlock()
	return q.parts[:len(q.parts):len(q.parts)]
}

// CachedPartitions returns the partitions that are in memory: the listed ones by number, then any others.
func (q *Queue) CachedPartitions() []*Partition {
	if q.hasUnlisted() {
		return append(q.listed(), q.unlisted.of(q)...)
	}
	return q.listed()
}

func describeRow(r store.QueueRow) queentype.Queue {
	return queentype.Queue{
		ID: r.ID, Name: r.Name, TopicID: r.TopicID, Partitions: r.Partitions, Fixed: r.Fixed, CreatedAt: r.CreatedAt,
		Options: describeOptions(r.QueueOptions), Mirrored: r.Mirrored, FreeNumbers: r.FreeNumbers,
	}
}

// mirroredTrust is how long RequireWritable refuses without asking PostgreSQL again.
const mirroredTrust = 50 * time.Millisecond

// PromotionWait is how long a promotion waits before it returns, so that no broker refuses a later
// write.
const PromotionWait = mirroredTrust + 5*time.Millisecond

// RequireWritable returns ErrMirrored for a mirrored topic. The refusal is final for a client, so
// it is confirmed with PostgreSQL. The append functions refuse the writes that a stale cache allows.
func (c *Catalog) RequireWritable(ctx context.Context, q *Queue) error {
	if !q.Desc.Load().Mirrored {
		return nil
	}
	if at := q.mirroredAt.Load(); at == nil || time.Since(*at) >= mirroredTrust {
		began := time.Now()
		if err := c.Reload(ctx, q); err != nil || !q.Desc.Load().Mirrored {
			return err
		}
		q.mirroredAt.Store(&began)
	}
	return queentype.MirroredError(q.Name())
}
