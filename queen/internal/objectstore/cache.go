package objectstore

import (
	"cmp"
	"container/list"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"queenmq/queen/internal/model"
	"queenmq/store"
)

const (
	cacheBytesMax = 48 << 20
	entryOverhead = 320
	// failureKept is how long a slow read keeps its error for the readers that poll it.
	failureKept = 4 * model.LoadWait
)

// extentCache holds reads in progress and their results, and evicts the oldest result first.
// Written bytes never change, so it needs no invalidation. The zero value is empty.
type extentCache struct {
	mu        sync.Mutex
	entries   map[store.Extent]*cachedExtent
	order     list.List // of finished entries
	bytes     int64     // of finished entries
	slowBytes int64     // of slow entries in progress
}

// cachedExtent is a range that was read or is being read.
type cachedExtent struct {
	store.Extent
	began time.Time
	used  atomic.Bool   // a reader has received it
	done  chan struct{} // closed once data or err is set
	data  []byte
	err   error

	// Guarded by extentCache.mu.
	element  *list.Element
	finished time.Time
	shared   bool // requested more than once
	slow     bool // a reader stopped waiting, and will come back
}

func (e *cachedExtent) cost() int64 { return e.To - e.From + entryOverhead }

// get returns an entry for each extent. The caller must finish the missing entries. With
// optional, a missing entry is nil instead while slow reads would already fill the cache.
func (c *extentCache) get(extents []store.Extent, optional bool) (entries, missing []*cachedExtent) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.entries == nil {
		c.entries = map[store.Extent]*cachedExtent{}
	}
	for _, extent := range extents {
		e := c.entries[extent]
		if e != nil && e.err != nil && time.Since(e.finished) > failureKept {
			c.removeLocked(e)
			e = nil
		}
		if e != nil {
			e.shared = true
		} else if !optional || c.slowBytes < cacheBytesMax {
			e = &cachedExtent{Extent: extent, began: time.Now(), done: make(chan struct{})}
			c.entries[extent], missing = e, append(missing, e)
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
	if e.slow {
		c.slowBytes -= e.cost()
	} else if err != nil || !keep {
		delete(c.entries, e.Extent)
		return
	}
	e.element = c.order.PushBack(e)
	for c.bytes += e.cost(); c.bytes > cacheBytesMax && c.order.Len() > 1; {
		c.removeLocked(c.order.Front().Value.(*cachedExtent))
	}
}

// await returns the bytes in a buffer that the caller owns, or ErrLoading after model.LoadDeadline.
func (c *extentCache) await(ctx context.Context, e *cachedExtent) ([]byte, error) {
	if e == nil {
		return nil, model.ErrLoading
	}
	var timeout <-chan time.Time
	if deadline, ok := model.LoadDeadline(ctx, e.began); ok {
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
		e.slow, c.slowBytes = true, c.slowBytes+e.cost()
	}
	c.mu.Unlock()
	switch {
	case running:
		return nil, cmp.Or(ctx.Err(), model.ErrLoading)
	case private || e.err != nil:
		return e.data, e.err
	}
	return append(store.Borrow(len(e.data)), e.data...), nil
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
