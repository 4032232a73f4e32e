package catalog

import (
	"cmp"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/message"
	"queenmq/queen/internal/model"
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

	mirroredAt atomic.Pointer[time.Time] // when a reload began that confirmed Desc.Mirrored

	version int64 // catalog version of Desc; guarded by Catalog.loading
	counted int   // share of Catalog.partitions; guarded by Catalog.mu

	mu     sync.RWMutex
	parts  []*Partition // by number
	byName map[string]*Partition
	byID   map[int64]*Partition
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
		p := cmp.Or(m.Partition, model.DefaultPartition)
		if m.Queue != queueName || seen[p] || q != nil && q.PartitionByName(p) != nil || message.Validate(m) != nil {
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

// Grow adds partitions and skips those already cached. rows must be ordered by number.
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
	n := len(q.parts)
	q.change(func(d *queentype.Queue) { d.Partitions = max(d.Partitions, n) })
	return nil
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

// PartitionCount returns the number of cached partitions.
func (q *Queue) PartitionCount() int {
	q.mu.RLock()
	defer q.mu.RUnlock()
	return len(q.parts)
}

// Partition returns the cached partition with number n, or nil.
func (q *Queue) Partition(n int32) *Partition {
	q.mu.RLock()
	defer q.mu.RUnlock()
	if n < 0 || int(n) >= len(q.parts) {
		return nil
	}
	return q.parts[n]
}

// PartitionByName returns the cached partition with that name, or nil.
func (q *Queue) PartitionByName(name string) *Partition {
	q.mu.RLock()
	defer q.mu.RUnlock()
	return q.byName[name]
}

// PartitionByID returns the cached partition with that row id, or nil.
func (q *Queue) PartitionByID(id int64) *Partition {
	q.mu.RLock()
	defer q.mu.RUnlock()
	return q.byID[id]
}

// Partitions lists the partitions by number.
func (q *Queue) Partitions() []*Partition {
	q.mu.RLock()
	defer q.mu.RUnlock()
	return q.parts[:len(q.parts):len(q.parts)]
}

func describeRow(r store.QueueRow) queentype.Queue {
	return queentype.Queue{
		ID: r.ID, Name: r.Name, TopicID: r.TopicID, Partitions: r.Partitions, Fixed: r.Fixed, CreatedAt: r.CreatedAt,
		Options: describeOptions(r.QueueOptions), Mirrored: r.Mirrored,
	}
}
