package dedup

import (
	"sync"
	"sync/atomic"
	"time"
	"unsafe"
)

// entry is the cache's state for one partition. Its window and epoch never change. If the
// partition's do, the entry is dropped and a new one is loaded.
type entry struct {
	// immutable
	partition     int64
	epoch, window int32

	used atomic.Int64 // time of last use, in nanoseconds since the cache was created

	mu sync.Mutex
	// guarded by mu
	dead    bool
	mem     *memory // nil until the window is loaded
	charged int64   // bytes charged to the budget for this entry
	reading bool    // a load or catch-up is queued or in flight
	merging bool
	seen    int64 // highest offset known to exist
	nextTry time.Time
	late    late
}

// entryBytes is the fixed cost of an entry: the struct and its slot in the map.
const entryBytes = int64(unsafe.Sizeof(entry{})) + 160

// insert adds e to the map and returns true. If the partition already has an entry, it returns that
// entry and false.
func (c *Cache) insert(e *entry) (*entry, bool) {
	e.used.Store(c.clock(c.cfg.Now()))
	e.mu.Lock()
	c.charge(e)
	e.mu.Unlock()
	v, loaded := c.entries.LoadOrStore(e.partition, e)
	if loaded {
		e.mu.Lock()
		e.dead = true
		c.charge(e)
		e.mu.Unlock()
		return v.(*entry), false
	}
	c.count.Add(1)
	return e, true
}

// drop removes an entry, which may be nil, and returns its bytes to the budget.
func (c *Cache) drop(e *entry) {
	if e == nil {
		return
	}
	e.mu.Lock()
	c.dropLocked(e)
	e.mu.Unlock()
}

func (c *Cache) dropLocked(e *entry) {
	if e.dead {
		return
	}
	e.dead = true
	e.mem, e.late = nil, late{}
	c.charge(e)
	if c.entries.CompareAndDelete(e.partition, e) {
		c.count.Add(-1)
	}
}

// charge updates the budget to the entry's current size. The caller holds e.mu.
func (c *Cache) charge(e *entry) {
	var n int64
	if !e.dead {
		n = entryBytes + e.late.bytes()
		if e.mem != nil {
			n += e.mem.bytes()
		}
	}
	c.bytes.Add(n - e.charged)
	e.charged = n
}
