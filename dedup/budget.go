package dedup

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// The memory budget. When an entry grows and the cache exceeds BytesMax, the cache frees memory in
// three steps, stopping as soon as it fits:
//
//   - It thins entries: it drops sieves and makes filters less precise.
//   - It evicts entries that were idle for GuardFor, least recently used first.
//   - It drops the entry that grew.
//
// Partitions are loaded only up to FitPercent of the budget, the admission limit. The rest is
// headroom for growth, so that admitting a partition does not lead to evicting others.

// pressure holds the state of reclaim and of the "cache is full" warning.
type pressure struct {
	mu      sync.Mutex
	lastTry time.Time // when reclaim last failed; guarded by mu
	warned  atomic.Int64
}

// reclaimPause is how long reclaim fails immediately after it could not free enough memory.
const reclaimPause = 250 * time.Millisecond

// Eviction frees 1/evictExtra of the limit more than needed. Otherwise every commit to a full cache
// would scan all entries.
const evictExtra = 64

// fits reports whether n more bytes fit within the admission limit.
func (c *Cache) fits(n int64) bool {
	return c.bytes.Load()+n <= c.cfg.BytesMax/100*int64(c.cfg.FitPercent)
}

// relieve brings the cache back within its budget after e has grown. As a last resort it drops e.
func (c *Cache) relieve(e *entry) {
	if c.bytes.Load() <= c.cfg.BytesMax {
		return
	}
	now := c.cfg.Now()
	fits := c.reclaim(c.cfg.BytesMax, c.cfg.GuardFor, now)
	if fits {
		return
	}
	e.mu.Lock()
	if e.dead {
		e.mu.Unlock()
		return
	}
	c.stats.overflows.Add(1)
	held := e.mem == nil || e.mem.verified+1 >= c.cfg.KeepMin // otherwise Ask sees it is tiny without a note
	if held {
		c.remember(e, now)
		c.suppress(e.partition, now)
	}
	c.dropLocked(e)
	e.mu.Unlock()
}

// remember saves an entry's size in its note before the entry is dropped. The caller holds e.mu.
func (c *Cache) remember(e *entry, now time.Time) {
	if e.mem == nil {
		return
	}
	m := e.mem
	c.notes.update(e.partition, c.clock(now), func(t *note) {
		t.bytes, t.ids, t.at, t.window, t.grown = m.bytes(), m.ids, c.clock(now), e.window, 0
	})
}

// suppress keeps a partition from being loaded for the cooldown, and logs a rate-limited warning.
func (c *Cache) suppress(partition int64, now time.Time) {
	c.notes.update(partition, c.clock(now), func(t *note) {
		t.until, t.suppressed, t.asks = c.clock(now.Add(c.cfg.Cooldown)), true, 0
	})
	c.stats.suppressions.Add(1)
	last := c.pressure.warned.Load()
	if at := c.clock(now) + 1; last == 0 || at-last >= int64(c.cfg.WarnEvery) {
		if c.pressure.warned.CompareAndSwap(last, at) {
			held, _ := c.notes.suppressed()
			c.cfg.Log.Warn("dedup cache is full; partitions that do not fit are checked by scanning their whole window in PostgreSQL",
				"suppressed", held, "bytes", c.bytes.Load(), "bytes_max", c.cfg.BytesMax)
		}
	}
}

// reclaim thins and evicts entries until at most limit bytes are charged, and reports whether it
// succeeded. It evicts only entries that were idle for at least minIdle. A minIdle of 0 disables
// eviction.
func (c *Cache) reclaim(limit int64, minIdle time.Duration, now time.Time) bool {
	c.pressure.mu.Lock()
	defer c.pressure.mu.Unlock()
	if c.bytes.Load() <= limit {
		return true
	}
	if now.Sub(c.pressure.lastTry) < reclaimPause && !c.pressure.lastTry.IsZero() {
		return false
	}
	type idle struct {
		e    *entry
		used int64
	}
	var all []idle
	c.entries.Range(func(_, v any) bool {
		e := v.(*entry)
		all = append(all, idle{e, e.used.Load()})
		return true
	})
	slices.SortFunc(all, func(a, b idle) int { return cmp.Compare(a.used, b.used) })
	for vain := int64(1); vain <= c.cfg.VainIDsMax; { // start where it adds the fewest false positives
		thinned := false
		for _, v := range all {
			shrunk := c.thin(v.e, vain)
			if !shrunk {
				continue
			}
			thinned = true
			if c.bytes.Load() <= limit {
				return true
			}
		}
		if !thinned {
			vain *= 4
		}
	}
	if minIdle > 0 {
		latest := int64(now.Sub(c.start) - minIdle)
		for _, v := range all {
			if v.used > latest {
				break
			}
			c.evict(v.e, latest, now)
			if c.bytes.Load() <= limit-limit/evictExtra {
				break
			}
		}
		if c.bytes.Load() <= limit {
			return true
		}
	}
	c.pressure.lastTry = now
	return false
}

// evict drops an entry and starts its cooldown, unless it was used after latest.
func (c *Cache) evict(e *entry, latest int64, now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.dead || e.mem == nil || e.used.Load() > latest {
		return
	}
	c.remember(e, now)
	c.notes.update(e.partition, c.clock(now), func(t *note) {
		t.until, t.suppressed, t.asks = c.clock(now.Add(c.cfg.Cooldown)), true, 0
	})
	c.dropLocked(e)
	c.stats.evictions.Add(1)
}

// runSweeper periodically expires old IDs, which idle entries would otherwise keep. It also drops
// idle entries that have become too small to be worth caching.
func (c *Cache) runSweeper(ctx context.Context) {
	t := time.NewTicker(c.cfg.SweepEvery)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
			c.sweep()
		}
	}
}

func (c *Cache) sweep() {
	now := c.cfg.Now()
	c.entries.Range(func(_, v any) bool {
		e := v.(*entry)
		e.mu.Lock()
		defer e.mu.Unlock()
		if e.dead || e.mem == nil {
			return true
		}
		e.mem.expire(e.mem.bound(now, c.cfg.Slack))
		c.wantMerge(e) // idle entries must shrink under memory pressure too
		c.charge(e)
		unused := now.Sub(c.start) - time.Duration(e.used.Load())
		if unused >= c.cfg.GuardFor && e.mem.width() < c.cfg.KeepMin && !e.reading {
			c.tooSmall(e, now)
		}
		return true
	})
}

// tooSmall drops an entry whose window is cheap for SQL to search. The caller holds e.mu.
func (c *Cache) tooSmall(e *entry, now time.Time) {
	if next := e.mem.verified + 1; next >= c.cfg.KeepMin { // otherwise Ask sees it is tiny without a note
		width := e.mem.width()
		c.notes.update(e.partition, c.clock(now), func(t *note) { *t = note{tiny: true, width: width, tinyAt: next} })
	}
	c.dropLocked(e)
}
