package catalog

import (
	"cmp"
	"sync"
	"time"

	"queenmq/store"
)

// partitionCache holds the recently used partitions that their queues do not list. It has two
// generations. A hit moves a partition to the newer one, and when that is full, the older one is dropped.
//
// A partition with pending writes is never dropped, because later writes must queue behind them.
type partitionCache struct {
	generationMax int // partitions

	mu           sync.Mutex
	newer, older map[partitionKey]*Partition // guarded by mu; each partition has three keys
}

// partitionKey has the queue and one other field. A partition has no zero id or name.
type partitionKey struct {
	queue  *Queue
	name   string
	id     int64
	number int32
}

func keysOf(p *Partition) [3]partitionKey {
	return [...]partitionKey{{queue: p.Queue, name: p.Name}, {queue: p.Queue, id: p.ID}, {queue: p.Queue, number: p.Number}}
}

func newPartitionCache(partitionsMax int) *partitionCache {
	return &partitionCache{generationMax: max(partitionsMax/2, 1), newer: map[partitionKey]*Partition{}}
}

// get returns a partition or nil. A nil cache is empty.
func (c *partitionCache) get(key partitionKey) *Partition {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.getLocked(key)
}

func (c *partitionCache) getLocked(key partitionKey) *Partition {
	if p := c.newer[key]; p != nil {
		return p
	}
	p := c.older[key]
	if p != nil {
		c.putLocked(p)
	}
	return p
}

// add returns the cached partition for a row, and caches it if there is none.
func (c *partitionCache) add(q *Queue, row store.PartitionRow) *Partition {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.getLocked(partitionKey{queue: q, id: row.ID})
	if p == nil {
		p = NewPartition(q, row)
		p.foundAt.Store(new(time.Now()))
		c.putLocked(p)
	} else if q.sparse {
		p.foundAt.Store(new(time.Now()))
	}
	return p
}

func (c *partitionCache) putLocked(p *Partition) {
	keys := keysOf(p)
	if len(c.newer) >= len(keys)*c.generationMax {
		for key, dropped := range c.older {
			if dropped.Writing.Load() {
				c.newer[key] = dropped
			}
		}
		c.newer, c.older = map[partitionKey]*Partition{}, c.newer
	}
	for _, key := range keys {
		// A deleted partition must not take its name back from a newer one.
		if other := cmp.Or(c.newer[key], c.older[key]); other != nil && other.ID > p.ID && p.Queue.sparse {
			continue
		}
		c.newer[key] = p
		delete(c.older, key)
	}
}

// of returns the cached partitions of a queue, or of all queues if q is nil. It visits the whole cache.
func (c *partitionCache) of(q *Queue) (parts []*Partition) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, generation := range [...]map[partitionKey]*Partition{c.newer, c.older} {
		for key, p := range generation {
			if key.id != 0 && (q == nil || key.queue == q) {
				parts = append(parts, p)
			}
		}
	}
	return parts
}
