package dedup

import "sync/atomic"

type counters struct {
	lookups                                               [Off + 1]atomic.Int64
	hydrations, catchUps, failures, gaps, contradictions  atomic.Int64
	evictions, overflows, suppressions, merges, thinnings atomic.Int64
}

// Stats holds the cache's current gauges, and its counters since New.
type Stats struct {
	Bytes, BytesMax int64
	Hashes          int64 // cached IDs
	Entries         int64 // partitions with an entry
	Vouching        int64 // entries that have finished loading
	Notes           int64 // uncached partitions with a note
	Suppressed      int64 // partitions rejected or evicted for lack of memory

	Answers        map[Mode]int64
	Hydrations     int64 // attempted loads of a whole window
	CatchUps       int64 // attempted reads of other brokers' writes
	ReadFailures   int64
	Gaps           int64 // commits that started beyond the cached offsets
	Contradictions int64 // commits that overlapped cached offsets and forced a reload
	Evictions      int64 // entries dropped to free memory for other partitions
	Overflows      int64 // entries dropped because their own growth did not fit
	Suppressions   int64
	Merges         int64 // builds of a merged block, a filter or a sieve
	Thinnings      int64 // times an entry lost its sieve or some filter precision
}

// Stats returns the current statistics. It locks every entry in turn, so it suits a metrics scrape
// but not the write path.
func (c *Cache) Stats() Stats {
	s := Stats{
		Bytes: c.bytes.Load(), BytesMax: c.cfg.BytesMax, Entries: c.count.Load(),
		Answers:    make(map[Mode]int64, Off+1),
		Hydrations: c.stats.hydrations.Load(), CatchUps: c.stats.catchUps.Load(), ReadFailures: c.stats.failures.Load(),
		Gaps: c.stats.gaps.Load(), Contradictions: c.stats.contradictions.Load(),
		Evictions: c.stats.evictions.Load(), Overflows: c.stats.overflows.Load(), Suppressions: c.stats.suppressions.Load(),
		Merges: c.stats.merges.Load(), Thinnings: c.stats.thinnings.Load(),
	}
	for m := range c.stats.lookups {
		s.Answers[Mode(m)] = c.stats.lookups[m].Load()
	}
	c.entries.Range(func(_, v any) bool {
		e := v.(*entry)
		e.mu.Lock()
		if e.mem != nil {
			s.Hashes += e.mem.ids
			s.Vouching++
		}
		e.mu.Unlock()
		return true
	})
	held, all := c.notes.suppressed()
	s.Suppressed, s.Notes = int64(held), int64(all)
	return s
}
