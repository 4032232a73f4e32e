package dedup

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"
)

// Loads and catch-ups. After a start, an eviction or a change of window, an entry is loaded from
// one snapshot of the whole window. After another broker writes, the entry catches up by reading
// the rows above verified. Both stream their rows in the background while writes continue.

// late buffers the commits that arrive during a load or catch-up.
type late struct {
	commits []lateCommit
	ids     int
}

type lateCommit struct {
	base, end, created int64
	hashes             []Hash
}

// keep buffers a copy of a commit, unless that would exceed idsMax. A discarded commit leaves a
// gap, which a later catch-up fills.
func (l *late) keep(cm Commit, idsMax int) {
	if l.ids+len(cm.Hashes) > idsMax || len(l.commits) >= idsMax {
		return
	}
	l.ids += len(cm.Hashes)
	var hashes []Hash
	if len(cm.Hashes) > 0 {
		hashes = append(make([]Hash, 0, len(cm.Hashes)), cm.Hashes...)
	}
	l.commits = append(l.commits, lateCommit{cm.Base, cm.End, cm.CreatedAt.UnixNano(), hashes})
}

func (l *late) bytes() int64 { return 16*int64(l.ids) + 48*int64(cap(l.commits)) }

var (
	errTooBig    = errors.New("the dedup window exceeds the memory budget")
	errDropped   = errors.New("the cache entry was evicted")
	errOtherRows = errors.New("the stored rows are inconsistent with the cache")
)

// catchUp queues a read of other brokers' writes, unless one is already pending or the last one
// ended within CatchUpPause. The caller holds e.mu.
func (c *Cache) catchUp(e *entry, now time.Time) {
	if e.reading || e.dead || now.Before(e.nextTry) {
		return
	}
	select {
	case c.reads <- e:
		e.reading = true
	default: // the queue is full; a later Ask retries
	}
}

func (c *Cache) runReader(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case e := <-c.reads:
			c.read(ctx, e)
		}
	}
}

func (c *Cache) read(ctx context.Context, e *entry) {
	e.mu.Lock()
	dead, birth := e.dead, e.mem == nil
	e.mu.Unlock()
	if dead {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, c.cfg.ReadTimeout)
	defer cancel()
	var err error
	if birth {
		err = c.readWindow(ctx, e)
		c.stats.hydrations.Add(1)
	} else {
		err = c.readAbove(ctx, e)
		c.stats.catchUps.Add(1)
	}
	if err == nil {
		c.relieve(e)
		return
	}
	now := c.cfg.Now()
	defer c.drop(e) // set the backoff first, or a concurrent Ask would reload at once
	switch {
	case errors.Is(err, errTooBig):
		c.suppress(e.partition, now)
	case !errors.Is(err, errDropped):
		c.stats.failures.Add(1)
		c.cfg.Log.Debug("dedup cache: failed to load a partition's window", "partition", e.partition, "error", err)
		c.notes.update(e.partition, c.clock(now), func(t *note) { t.until, t.suppressed = c.clock(now.Add(c.cfg.RetryPause)), false })
	}
}

// readWindow loads the whole window from one snapshot and installs it as the entry's memory.
func (c *Cache) readWindow(ctx context.Context, e *entry) error {
	window := time.Duration(e.window) * time.Second
	m := newMemory(-1, window)
	var b builder
	var charged int64
	defer func() { c.bytes.Add(-charged) }()
	charge := func() { n := m.bytes(); c.bytes.Add(n - charged); charged = n }
	first, began := true, c.cfg.Now()
	var oldest, newest int64
	sealed := 0
	verified, epoch, dbNow, err := c.cfg.Source.Window(ctx, e.partition, e.readSeconds(c.cfg.Slack), -1,
		func(base, end int64, createdAt time.Time, hashes []Hash) error {
			newest = createdAt.UnixNano()
			if first {
				oldest = newest
			}
			o := m.read(base, end, newest, hashes, first)
			if o != followed {
				return fmt.Errorf("%w: offset %d after %d", errOtherRows, base, m.verified)
			}
			first = false
			if n := len(m.blocks); n != sealed {
				sealed = n
				c.mergeAlone(ctx, &b, m)
			}
			charge()
			for !c.fits(0) {
				thinned := m.thin(c.cfg.VainIDsMax)
				if !thinned {
					break
				}
				charge()
			}
			fits := c.reclaimFor(0, note{}, c.cfg.Now())
			if !fits {
				return errTooBig
			}
			return nil
		})
	if errors.Is(err, errTooBig) {
		c.noteTooBig(e, m, oldest, newest, began)
		return err
	}
	if err != nil {
		return fmt.Errorf("load the dedup window of partition %d: %w", e.partition, err)
	}
	if epoch != e.epoch {
		return errDropped
	}
	m.readAll(verified, e.readSince(dbNow, c.cfg.Slack))
	m.saw(dbNow.UnixNano(), c.cfg.Now())

	e.mu.Lock()
	defer e.mu.Unlock()
	if e.dead {
		return errDropped
	}
	e.mem = m
	return c.readDone(e)
}

// noteTooBig records the estimated size of a window that did not fit. It extrapolates from the
// fraction of the window's time that was read.
func (c *Cache) noteTooBig(e *entry, m *memory, oldest, newest int64, began time.Time) {
	share := 1.0
	if newest > oldest {
		share = min(1, float64(newest-oldest)/float64(m.window))
	}
	c.notes.update(e.partition, c.clock(began), func(t *note) {
		t.bytes, t.ids = int64(float64(m.bytes())/share), int64(float64(m.ids)/share)
		t.at, t.window, t.grown = c.clock(began), e.window, 0
	})
}

// readAbove adds the rows above verified to an entry's memory.
func (c *Cache) readAbove(ctx context.Context, e *entry) error {
	e.mu.Lock()
	if e.dead {
		e.mu.Unlock()
		return errDropped
	}
	after := e.mem.verified
	e.mu.Unlock()
	first := true
	verified, epoch, dbNow, err := c.cfg.Source.Window(ctx, e.partition, e.readSeconds(c.cfg.Slack), after,
		func(base, end int64, createdAt time.Time, hashes []Hash) error {
			e.mu.Lock()
			defer e.mu.Unlock()
			if e.dead {
				return errDropped
			}
			o := e.mem.read(base, end, createdAt.UnixNano(), hashes, first)
			first = false
			c.charge(e)
			if o != followed && o != known {
				return fmt.Errorf("%w: offset %d after %d", errOtherRows, base, e.mem.verified)
			}
			return nil
		})
	if err != nil {
		return fmt.Errorf("catch up with partition %d: %w", e.partition, err)
	}
	if epoch != e.epoch {
		return errDropped
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.dead {
		return errDropped
	}
	e.mem.readAll(verified, e.readSince(dbNow, c.cfg.Slack))
	e.mem.saw(dbNow.UnixNano(), c.cfg.Now())
	return c.readDone(e)
}

// readDone ends a load or catch-up by applying the buffered commits. A commit that follows a gap is
// discarded, and a later catch-up reads it. The caller holds e.mu.
func (c *Cache) readDone(e *entry) error {
	commits := e.late.commits
	e.late = late{}
	defer c.charge(e)
	for _, l := range commits {
		result := e.mem.commit(l.base, l.end, l.created, l.hashes)
		if result == impossible {
			return fmt.Errorf("%w: offset %d was committed, but the cache ends at %d", errOtherRows, l.base, e.mem.verified)
		}
	}
	now := c.cfg.Now()
	e.reading = false
	e.nextTry = now.Add(c.cfg.CatchUpPause)
	if e.mem.width() < c.cfg.KeepMin && e.mem.verified >= c.cfg.KeepMin {
		c.tooSmall(e, now)
		return nil
	}
	c.wantMerge(e)
	return nil
}

// readSince returns the cutoff of a snapshot taken at dbNow, in Unix nanoseconds. The snapshot
// omits rows created before it.
func (e *entry) readSince(dbNow time.Time, slack time.Duration) int64 {
	return dbNow.UnixNano() - int64(e.readSeconds(slack))*int64(time.Second)
}

// readSeconds returns the window plus slack, rounded up to whole seconds.
func (e *entry) readSeconds(slack time.Duration) int32 {
	return int32(min(int64(e.window)+int64((slack+time.Second-1)/time.Second), math.MaxInt32))
}
