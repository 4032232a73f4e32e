package delivery

import (
	"sync"

	"github.com/google/uuid"

	"queenmq/dedup"
	"queenmq/queen/queentype"
)

// Limits of the lease cache, which evicts its oldest entries first.
const (
	leasesMax     = 10_000
	leaseBytesMax = 64 << 20
	leaseIDBytes  = 64 // for each id
)

// leaseCache caches the ids of leased batches, so that an ack needs no lookup.
type leaseCache struct {
	mu    sync.Mutex
	ids   map[leaseKey]leasedBatch
	order []leaseKey
	bytes int
}

// leaseKey identifies the batch that a lease holds in one partition.
type leaseKey struct {
	lease     uuid.UUID
	partition int64
}

// leasedBatch indexes the batch delivered under one lease from one partition.
type leasedBatch struct {
	offsets map[dedup.Hash]int64 // by id. Hashes need no allocation, and the garbage collector does not scan them.
	// bypassFastPath is set once the fast path has skipped an ack of the batch, such as one out of order.
	bypassFastPath bool
}

// index fills an empty batch from messages. Only a lease of release 0.7.0 can have an id twice. No ack can tell those
// messages apart, so they are delivered again.
func (l *leasedBatch) index(msgs []queentype.StoredMessage) {
	l.offsets = make(map[dedup.Hash]int64, len(msgs))
	for i := range msgs {
		id, offset := dedup.Of(msgs[i].TransactionID), msgs[i].Offset
		if earlier, repeated := l.offsets[id]; repeated && earlier != offset {
			offset = unknownID
		}
		l.offsets[id] = offset
	}
}

func newLeaseCache() *leaseCache {
	return &leaseCache{ids: map[leaseKey]leasedBatch{}}
}

// put caches the ids of a batch and returns the entry.
func (l *leaseCache) put(lease leaseKey, msgs []queentype.StoredMessage) leasedBatch {
	var batch leasedBatch
	batch.index(msgs)
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, ok := l.ids[lease]; ok {
		return batch // a concurrent ack cached it first
	}
	l.ids[lease] = batch
	l.order = append(l.order, lease)
	l.bytes += len(batch.offsets) * leaseIDBytes
	for len(l.order) > leasesMax || l.bytes > leaseBytesMax {
		l.bytes -= len(l.ids[l.order[0]].offsets) * leaseIDBytes
		delete(l.ids, l.order[0])
		l.order = l.order[1:]
	}
	return batch
}

// get returns a cached batch, which is read-only.
func (l *leaseCache) get(lease leaseKey) (batch leasedBatch, known bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	batch, known = l.ids[lease]
	return batch, known
}

func (l *leaseCache) bypassesFastPath(lease leaseKey) bool {
	batch, _ := l.get(lease)
	return batch.bypassFastPath
}

func (l *leaseCache) setBypassFastPath(lease leaseKey) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if batch, known := l.ids[lease]; known {
		batch.bypassFastPath = true
		l.ids[lease] = batch
	}
}
