package dedup

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// Mode classifies an Answer, for metrics.
type Mode uint8

// The modes, from best to worst. Only the first three can have a Verified above -1.
const (
	Vouched    Mode = iota // no hash was found: SQL searches only above Verified
	Suspect                // a hash may be stored: SQL also searches the Suspects
	Gap                    // like Vouched or Suspect, but offsets above Verified are not cached yet
	Tiny                   // not cached, because the window is cheap to search
	Cold                   // not loaded yet
	Suppressed             // not cached, because it did not fit the budget or was evicted
	Off                    // the cache is disabled, or the dedup window is 0
)

// String returns the mode's metric label.
func (m Mode) String() string {
	return [...]string{"vouched", "suspect", "gap", "tiny", "cold", "suppressed", "off"}[m]
}

// Question is a lookup of the hashes that a write is about to append to one partition. Zero
// (minted) hashes are ignored. Next is the partition's next offset as far as the caller knows, and
// may be stale.
//
// Partition, Epoch and WindowSeconds must match the append that uses the Answer. SQL rejects an
// append whose window differs from the queue's.
type Question struct {
	Partition     int64
	Epoch         int32
	WindowSeconds int32
	Hashes        []Hash
	Next          int64
}

// Answer tells SQL where to search for duplicates. It guarantees that, within the dedup window, a
// queried hash is stored at or below Verified only in the Suspects that Holding returns for it.
// Suspects are sorted and disjoint. A Verified of -1 guarantees nothing, so it is always correct.
//
// The guarantee holds while the database clock is at or after AsOf, in Unix microseconds. The cache
// may have dropped IDs that had left the window by then. If the clock is set back before AsOf,
// those IDs are in the window again and SQL must ignore the Answer.
type Answer struct {
	Verified int64
	AsOf     int64
	Suspects []Span
	Mode     Mode
	held     holders
}

// Suspected reports whether h, one of the queried hashes, may be stored in the Suspects.
func (a Answer) Suspected(h Hash) bool { return len(a.Holding(h)) > 0 }

// Holding returns the indexes of the Suspects that may contain h, one of the queried hashes. The
// caller must not modify the slice.
func (a Answer) Holding(h Hash) []int32 {
	if h.IsMinted() {
		return nil
	}
	return a.held.of(h.key())
}

// Commit describes a committed append: its first and last offset, its creation time by the database
// clock, and one hash per offset. Hashes may be empty if all messages were minted. An append that
// failed or has an unknown outcome must never be reported.
type Commit struct {
	Partition     int64
	Epoch         int32
	WindowSeconds int32
	Base, End     int64
	CreatedAt     time.Time
	Hashes        []Hash
}

// Cache holds the IDs in the dedup windows of many partitions, under one memory budget. It narrows
// the search in SQL and never decides that a message is a duplicate.
//
// New starts these goroutines and Close stops them: ReadsMax loaders (reading.go), one merger
// (merge.go) and one sweeper (budget.go).
//
// The lock order is pressure.mu, entry.mu, notes.mu. At most one entry is locked at a time. No lock is
// held while waiting for the Source or building a filter.
type Cache struct {
	cfg   Config
	start time.Time

	entries  sync.Map // int64 → *entry
	count    atomic.Int64
	bytes    atomic.Int64 // budget in use: entries, merge scratch space and loads in progress
	notes    notes
	pressure pressure

	reads  chan *entry
	merges chan *entry
	stop   context.CancelFunc
	wg     sync.WaitGroup

	stats counters
}

// New creates a cache and starts its goroutines.
func New(cfg Config) (*Cache, error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	c := &Cache{
		cfg: cfg, start: cfg.Now(), stop: func() {},
		reads: make(chan *entry, cfg.ReadsQueued), merges: make(chan *entry, mergesQueued),
	}
	c.notes.max = cfg.NotesMax
	if cfg.Disabled {
		return c, nil
	}
	ctx, cancel := context.WithCancel(context.Background()) //nolint:forbidigo // canceled by Close
	c.stop = cancel
	for range cfg.ReadsMax {
		c.wg.Go(func() { c.runReader(ctx) })
	}
	c.wg.Go(func() { c.runMerger(ctx) })
	c.wg.Go(func() { c.runSweeper(ctx) })
	return c, nil
}

// Close stops the cache's goroutines and waits for them. The caller must have stopped calling Ask.
func (c *Cache) Close() {
	c.stop()
	c.wg.Wait()
}

// Ask returns the offsets that SQL must search for q's hashes. It never waits for the database.
func (c *Cache) Ask(q Question) Answer {
	a := c.ask(q)
	c.stats.lookups[a.Mode].Add(1)
	return a
}

func (c *Cache) ask(q Question) Answer {
	if c.cfg.Disabled {
		return Answer{Verified: -1, Mode: Off}
	}
	e := c.lookup(q.Partition)
	if q.WindowSeconds <= 0 {
		c.drop(e)
		return Answer{Verified: -1, Mode: Off}
	}
	if e != nil && (e.epoch != q.Epoch || e.window != q.WindowSeconds) {
		c.drop(e)
		e = nil
	}
	if e == nil {
		e = c.admit(q)
		if e == nil {
			return c.uncached(q)
		}
		if q.Next > 0 { // a load has started; the result must not depend on how fast it is
			return Answer{Verified: -1, Mode: Cold}
		}
	}
	now := c.cfg.Now()
	e.used.Store(c.clock(now))
	keys := make([]uint64, 0, len(q.Hashes))
	for _, h := range q.Hashes {
		if !h.IsMinted() {
			keys = append(keys, h.key())
		}
	}

	e.mu.Lock()
	defer e.mu.Unlock()
	if e.dead || e.mem == nil || e.mem.hole {
		return Answer{Verified: -1, Mode: Cold}
	}
	e.seen = max(e.seen, q.Next-1)
	expired := e.mem.expire(e.mem.bound(now, c.cfg.Slack))
	if expired {
		c.charge(e)
	}
	a := Answer{Verified: e.mem.verified, AsOf: e.mem.asOf(), Mode: Vouched}
	a.Suspects, a.held = e.mem.find(keys)
	if len(a.Suspects) > 0 {
		a.Mode = Suspect
		var wide int64
		for _, s := range a.Suspects {
			wide += max(spanOffsetsMin, s.To-s.From+1)
		}
		// Searching this many spans costs SQL more than one scan of the whole window. One narrow span
		// for each ID never does, because the scan has a cost per ID too.
		if len(a.Suspects) > 1 && wide > max(e.mem.width()/c.cfg.SuspectsShare, spanOffsetsMin*int64(len(keys))) {
			a.Verified, a.Suspects, a.held = -1, nil, holders{}
		}
	}
	if e.seen > e.mem.verified {
		a.Mode = Gap
		c.catchUp(e, now)
	}
	return a
}

// spanOffsetsMin is the minimum cost of a span, in offsets. Locating a span's row costs SQL about
// as much as scanning this many consecutive offsets.
const spanOffsetsMin = 64

// Committed adds a committed append to the cache. It does not retain cm.Hashes.
func (c *Cache) Committed(cm Commit) {
	if c.cfg.Disabled {
		return
	}
	e := c.lookup(cm.Partition)
	if cm.WindowSeconds <= 0 {
		c.drop(e)
		return
	}
	if e == nil {
		if cm.Base != 0 {
			c.notes.grew(cm.Partition, int64(len(cm.Hashes)))
			return
		}
		// This is the partition's first append, so there is nothing to load.
		e = c.admit(Question{Partition: cm.Partition, Epoch: cm.Epoch, WindowSeconds: cm.WindowSeconds})
		if e == nil {
			return
		}
	}
	if e.epoch != cm.Epoch || e.window != cm.WindowSeconds {
		c.drop(e)
		return
	}
	now := c.cfg.Now()
	e.used.Store(c.clock(now))
	consistent := c.learn(e, cm, now)
	if !consistent {
		c.stats.contradictions.Add(1)
		c.drop(e) // the next Ask reloads it
		return
	}
	c.relieve(e)
}

// learn applies a commit to its entry. It returns false if the commit contradicts the entry.
func (c *Cache) learn(e *entry, cm Commit, now time.Time) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.dead {
		return true
	}
	defer c.charge(e)
	e.seen = max(e.seen, cm.End)
	if e.mem == nil {
		e.late.keep(cm, c.cfg.LateIDsMax)
		return true
	}
	e.mem.saw(cm.CreatedAt.UnixNano(), now)
	e.mem.expire(e.mem.bound(now, c.cfg.Slack))
	result := e.mem.commit(cm.Base, cm.End, cm.CreatedAt.UnixNano(), cm.Hashes)
	switch result {
	case impossible:
		return false
	case gap:
		c.stats.gaps.Add(1)
		if e.reading {
			e.late.keep(cm, c.cfg.LateIDsMax)
		}
		c.catchUp(e, now)
	case followed:
		c.wantMerge(e)
	}
	return true
}

// Unwindowed drops the entry of a partition whose dedup window was set to 0. It keeps the
// partition's note, so a cooldown still applies if dedup is enabled again.
func (c *Cache) Unwindowed(partition int64) { c.drop(c.lookup(partition)) }

// Forget drops a partition's entry and note.
func (c *Cache) Forget(partition int64) {
	c.drop(c.lookup(partition))
	c.notes.remove(partition)
}

// ForgetAll drops all entries and notes. Call it when the database epoch changes.
func (c *Cache) ForgetAll() {
	c.entries.Range(func(_, v any) bool {
		c.drop(v.(*entry))
		return true
	})
	c.notes.removeAll()
}

// clock converts now to nanoseconds since the cache was created.
func (c *Cache) clock(now time.Time) int64 { return int64(now.Sub(c.start)) }

func (c *Cache) lookup(partition int64) *entry {
	if v, ok := c.entries.Load(partition); ok {
		return v.(*entry)
	}
	return nil
}
