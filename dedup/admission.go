package dedup

import "time"

// admit creates the entry for a partition that has none. An empty partition needs no load. Any
// other partition is loaded in the background if its window is large enough and fits the budget. If
// admit returns nil, uncached gives the reason.
func (c *Cache) admit(q Question) *entry {
	e := &entry{partition: q.Partition, epoch: q.Epoch, window: q.WindowSeconds, seen: q.Next - 1}
	if q.Next <= 0 {
		e.mem = newMemory(-1, windowOf(q))
		e, fresh := c.insert(e)
		if fresh {
			c.relieve(e)
		}
		return c.same(e, q)
	}
	now := c.cfg.Now()
	if q.Next < c.cfg.KeepMin {
		return nil
	}
	t, noted := c.notes.get(q.Partition)
	var estimate int64
	if noted {
		if t.isTiny(q.Next, c.cfg.KeepMin) || t.until > c.clock(now) {
			return nil
		}
		estimate = t.estimate(c.clock(now), q.WindowSeconds)
	}
	fits := c.reclaimFor(estimate, t, now)
	if !fits {
		c.suppress(q.Partition, now)
		return nil
	}
	e.reading = true
	e, fresh := c.insert(e)
	if !fresh {
		return c.same(e, q)
	}
	queued := c.queueLoad(e)
	if !queued {
		c.drop(e) // the queue is full; a later Ask retries
		return nil
	}
	return e
}

// queueLoad queues an entry for loading and deletes its outdated note, unless the queue is
// full. Both happen under one lock, because the load may write a new note at once.
func (c *Cache) queueLoad(e *entry) bool {
	c.notes.mu.Lock()
	defer c.notes.mu.Unlock()
	select {
	case c.reads <- e:
		delete(c.notes.m, e.partition)
		return true
	default:
		return false
	}
}

// same returns e if it has q's window and epoch, and otherwise nil.
func (c *Cache) same(e *entry, q Question) *entry {
	if e.epoch != q.Epoch || e.window != q.WindowSeconds {
		return nil
	}
	return e
}

// reclaimFor tries to free n bytes below the admission limit for a partition with note t. It may
// always thin other entries. It may evict entries that were idle for a whole cooldown, but only if
// the partition had AsksToEvict lookups during its own cooldown. This keeps equally busy partitions
// from evicting each other.
func (c *Cache) reclaimFor(n int64, t note, now time.Time) bool {
	if c.fits(n) {
		return true
	}
	idle := time.Duration(0)
	if t.asks >= c.cfg.AsksToEvict {
		idle = max(c.cfg.Cooldown, c.cfg.GuardFor)
	}
	return c.reclaim(c.cfg.BytesMax/100*int64(c.cfg.FitPercent)-n, idle, now)
}

// uncached returns the Answer for a partition without an entry. If the partition is suppressed, it
// counts the lookup towards AsksToEvict.
func (c *Cache) uncached(q Question) Answer {
	a := Answer{Verified: -1, Mode: Cold}
	if q.Next < c.cfg.KeepMin {
		a.Mode = Tiny
		return a
	}
	c.notes.mu.Lock()
	defer c.notes.mu.Unlock()
	t, ok := c.notes.m[q.Partition]
	if !ok {
		return a
	}
	switch {
	case t.isTiny(q.Next, c.cfg.KeepMin):
		a.Mode = Tiny
	case t.suppressed:
		a.Mode = Suppressed
		t.asks++
		c.notes.m[q.Partition] = t
	}
	return a
}

// isTiny reports whether the window certainly has fewer than keepMin offsets.
func (t note) isTiny(next, keepMin int64) bool {
	return t.tiny && next-t.tinyAt+t.width < keepMin
}

func windowOf(q Question) time.Duration { return time.Duration(q.WindowSeconds) * time.Second }
