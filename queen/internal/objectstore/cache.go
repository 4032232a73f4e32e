package objectstore

import (
	"cmp"
	"container/list"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"queenmq/queen/queentype"
	"queenmq/store"
)

const (
	cacheBytesMax = 48 << 20
	entryOverhead = 320
	// resultKept is how long a result stays in a cache that is not full. A broker that seldom reads
	// objects would otherwise fill the cache over hours, mostly with records that were deleted long ago.
	resultKept = 5 * time.Minute
	// failureKept is how long a slow read keeps its error for the readers that poll it.
	failureKept = 4 * queentype.LoadWait
	// evictionsSpared is how often eviction passes over a slow read whose reader has not come back.
	evictionsSpared = 8
)

// extentCache holds reads in progress and their results, and evicts the oldest result first.
// Written bytes never change, so it needs no invalidation. The zero value is empty.
type extentCache struct {
	mu      sync.Mutex
	entries map[store.Extent]*cachedExtent
	order   list.List // of finished entries
	bytes   int64     // of finished entries

	partitions    map[int64]*partitionReads
	arrivingBytes int64 // of slow entries in progress, in partitions without a silent read
}

// partitionExtent is a range and the partition that needs it.
type partitionExtent struct {
	store.Extent
	partition int64
}

// cachedExtent is a range that was read or is being read.
type cachedExtent struct {
	store.Extent
	partition *partitionReads
	began     time.Time
	used      atomic.Bool   // a reader has received it
	done      chan struct{} // closed once data or err is set
	data      []byte
	err       error

	// Guarded by extentCache.mu.
	element  *list.Element
	finished time.Time
	shared   bool // requested more than once
	slow     bool // a reader stopped waiting, and will come back
	spared   int  // evictions that it still survives
}

func (e *cachedExtent) cost() int64 { return e.To - e.From + entryOverhead }

// get returns an entry for each extent. The caller must finish the missing entries. With
// optional, a missing entry is nil instead while slow reads would already fill the cache.
func (c *extentCache) get(extents []partitionExtent, optional bool) (entries, missing []*cachedExtent) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.entries == nil {
		c.entries = map[store.Extent]*cachedExtent{}
		c.partitions = map[int64]*partitionReads{}
	}
	for _, extent := range extents {
		e, p := c.entries[extent.Extent], c.partitions[extent.partition]
		if e != nil && e.err != nil && time.Since(e.finished) > failureKept {
			c.removeLocked(e)
			e = nil
		}
		if e != nil {
			e.shared = true
		} else if !optional || c.arrivingBytes < cacheBytesMax && (p == nil || p.slowBytes < cacheBytesMax) {
			if p == nil {
				p = &partitionReads{id: extent.partition, slots: make(chan struct{}, partitionReadsMax)}
				c.partitions[p.id] = p
			}
			p.entries++
			e = &cachedExtent{Extent: extent.Extent, partition: p, began: time.Now(), done: make(chan struct{})}
			c.entries[e.Extent], missing = e, append(missing, e)
		}
		entries = append(entries, e)
	}
	return entries, missing
}

// finish stores the result of a read. Without keep, only a slow read stays in the cache.
func (c *extentCache) finish(e *cachedExtent, data []byte, err error, keep bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer close(e.done)
	e.data, e.err, e.finished = data, err, time.Now()
	e.partition.entries--
	if e.partition.entries == 0 {
		delete(c.partitions, e.partition.id)
	}
	if e.slow {
		c.accountLocked(e.partition, -e.cost(), 0)
		if err == nil {
			e.spared = evictionsSpared
		}
	} else if err != nil || !keep {
		delete(c.entries, e.Extent)
		return
	}
	e.element = c.order.PushBack(e)
	for c.bytes += e.cost(); c.bytes > cacheBytesMax && c.order.Len() > 1; {
		if oldest := c.order.Front().Value.(*cachedExtent); oldest.spared > 0 {
			oldest.spared--
			c.order.MoveToBack(oldest.element)
		} else {
			c.removeLocked(oldest)
		}
	}
}

// addSilent records that the read of entries has become silent (1), or no longer is (-1).
func (c *extentCache) addSilent(entries []*cachedExtent, n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range entries {
		c.accountLocked(e.partition, 0, n)
	}
}

// accountLocked adds to the counters of a partition.
func (c *extentCache) accountLocked(p *partitionReads, slowBytes int64, silent int) {
	c.arrivingBytes -= p.arrivingBytes()
	p.slowBytes, p.silent = p.slowBytes+slowBytes, p.silent+silent
	c.arrivingBytes += p.arrivingBytes()
}

// await returns the bytes in a buffer that the caller owns, or ErrLoading after queentype.LoadDeadline.
func (c *extentCache) await(ctx context.Context, e *cachedExtent) ([]byte, error) {
	if e == nil {
		return nil, queentype.ErrLoading
	}
	var timeout <-chan time.Time
	if deadline, ok := queentype.LoadDeadline(ctx, e.began); ok {
		timeout = time.After(time.Until(deadline))
	}
	select {
	case <-e.done:
	case <-timeout:
	case <-ctx.Done():
	}
	c.mu.Lock()
	running, private := e.finished.IsZero(), e.element == nil && !e.shared
	if running && !e.slow {
		e.slow = true
		c.accountLocked(e.partition, e.cost(), 0)
	}
	e.spared = 0
	c.mu.Unlock()
	switch {
	case running:
		return nil, cmp.Or(ctx.Err(), queentype.ErrLoading)
	case private || e.err != nil:
		return e.data, e.err
	}
	return append(store.Borrow(len(e.data)), e.data...), nil
}

// expire drops the results that are older than resultKept.
func (c *extentCache) expire(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.order.Len() > 0 {
		oldest := c.order.Front().Value.(*cachedExtent)
		if now.Sub(oldest.finished) <= resultKept {
			return
		}
		c.removeLocked(oldest)
	}
}

// remove drops a finished entry.
func (c *extentCache) remove(e *cachedExtent) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.removeLocked(e)
}

func (c *extentCache) removeLocked(e *cachedExtent) {
	if c.entries[e.Extent] == e {
		delete(c.entries, e.Extent)
		c.order.Remove(e.element)
		c.bytes -= e.cost()
	}
}
