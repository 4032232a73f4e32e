package timer

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/writer"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
)

const (
	passBatchesMax = 64            // a failed partition is retried after so many batches for other partitions
	burstMin       = batchSize / 2 // a partition with so many timers of a full batch has a burst
	burstsMax      = 16            // further partitions stay with the main cursor
	readRowsMax    = 1024          // timers that a cursor reads at once, to get past those of other cursors
	skipRowsMax    = 50_000        // timers that SQL passes in one call
	caughtUpPause  = 100 * time.Millisecond
)

// pass goes through the due timers of an isolated queue. A partition with a burst gets a cursor of its own,
// and the main cursor serves all others. The cursors take turns, with one batch each.
//
// A partition belongs to one cursor at a time, which has fired all its timers up to its position. That
// keeps the partition's order.
type pass struct {
	*Scheduler
	writer.PublishPass
	queue  string
	main   cursor
	bursts map[int64]*cursor // by partition id
	layout layout            // of the first batch
	taken  bool              // see share

	// rewindAt is when the main cursor starts again, to find the timers that were committed behind it.
	// It is zero until that cursor has caught up.
	rewindAt time.Time
}

// layout decides the partitions of timers. A change could move a key from one cursor to another.
type layout struct {
	queue      int64
	partitions int
}

// cursor reads a queue's due timers in order, and fires those of its partitions.
type cursor struct {
	after       store.TimerPosition
	rows        int  // to read next, if more than batchSize
	skipping    bool // its last read had only timers of other cursors or of failed partitions
	pausedUntil time.Time
}

// progress is the outcome of a cursor's turn.
type progress uint8

const (
	advanced progress = iota
	caughtUp
	contested // see share.taken
	aborted   // the pass must end
)

func (p *pass) run(ctx context.Context) {
	for ctx.Err() == nil && (p.Err == nil || p.Batches < passBatchesMax || p.main.skipping) {
		for partition, c := range p.bursts {
			if time.Now().Before(c.pausedUntil) {
				continue
			}
			result := p.turn(ctx, c)
			if result == aborted {
				return
			}
			if result == caughtUp || p.Holds(partition) {
				delete(p.bursts, partition)
			}
		}
		if len(p.bursts) == 0 || !time.Now().Before(p.main.pausedUntil) {
			goOn := p.mainTurn(ctx)
			if !goOn {
				return
			}
		}
		pause := time.Until(p.main.pausedUntil)
		for _, c := range p.bursts {
			pause = min(pause, time.Until(c.pausedUntil))
		}
		if pause > 0 {
			delay.Sleep(ctx, pause)
		}
	}
}

// mainTurn runs a turn of the main cursor, and reports whether the pass goes on.
func (p *pass) mainTurn(ctx context.Context) bool {
	result := p.turn(ctx, &p.main)
	if result == aborted || result != advanced && len(p.bursts) == 0 {
		p.taken = result == contested
		return false
	}
	if result == caughtUp {
		now := time.Now()
		p.main.pausedUntil = now.Add(caughtUpPause)
		if p.rewindAt.IsZero() {
			p.rewindAt = now.Add(fullScanInterval)
		} else if now.After(p.rewindAt) {
			p.main, p.rewindAt = cursor{}, time.Time{}
		}
	}
	return true
}

// turn fires the next batch of a cursor.
func (p *pass) turn(ctx context.Context, c *cursor) progress {
	p.publisher.AcquireSlot()
	defer p.publisher.ReleaseSlot()
	ctx, cancel := context.WithTimeout(ctx, p.cfg.CallTimeout)
	defer cancel()
	shares, next, more, err := p.read(ctx, c)
	if err != nil {
		p.Err = err
		return aborted
	}
	fire := func(shares []*share, wait bool) { p.fire(ctx, shares, wait) }
	goOn := writer.PublishBatch(&p.PublishPass, shares, fire, func(s *share) bool {
		if errors.Is(s.Err, writer.ErrQueueChanged) || errors.Is(s.Err, queentype.ErrStorageFull) {
			return false
		}
		p.Err = errors.Join(s.Err, p.db.RecordTimerFailure(ctx, s.timers, errorText(s.Err)))
		return true
	})
	if !goOn {
		return aborted
	}
	for _, s := range shares {
		if more && c == &p.main && s.Err == nil && len(s.timers) >= burstMin && len(p.bursts) < burstsMax {
			p.bursts[s.Partition.ID] = &cursor{after: c.after} // another broker may yet fail to fire this batch
		}
	}
	if slices.ContainsFunc(shares, func(s *share) bool { return s.taken && s.Err == nil && p.owns(c, s) }) {
		c.pausedUntil = time.Now().Add(pollInterval) // leave them to the other broker
		return contested
	}
	c.after = next
	if more {
		return advanced
	}
	return caughtUp
}

// owns reports whether a cursor fires the timers of a share.
func (p *pass) owns(c *cursor, s *share) bool {
	owner := p.bursts[s.Partition.ID]
	return !p.Holds(s.Partition.ID) && (owner == c || owner == nil && c == &p.main)
}

// read returns the next batch of a cursor, its position after that batch, and whether more timers may be due.
func (p *pass) read(ctx context.Context, c *cursor) (own []*share, next store.TimerPosition, more bool, err error) {
	c.skipping = false
	due, more, err := p.findDue(ctx, store.TimerQuery{Queue: p.queue, After: c.after.Due, AfterKey: c.after.Key}, max(c.rows, batchSize))
	if err != nil || len(due) == 0 {
		return nil, c.after, false, err
	}
	all, err := p.route(ctx, due)
	if err != nil {
		return nil, next, false, err
	}
	for _, s := range all {
		now := layout{s.Partition.Queue.ID, s.Routes[0].Count}
		if p.layout != now && p.layout != (layout{}) {
			return nil, next, false, writer.ErrQueueChanged
		}
		p.layout = now
		if p.owns(c, s) {
			own = append(own, s)
		}
	}
	own, passed, kept := firstBatch(due, own)
	last := &due[passed-1]
	next, more = store.TimerPosition{Due: last.DueAt, Key: last.Key}, more || passed < len(due)
	c.rows, c.skipping = min(passed*batchSize/max(kept, 1), readRowsMax), more && kept == 0
	switch {
	case !more && -last.Wait < commitSlack: // a timer with an earlier due time may be about to commit
		next = store.TimerPosition{Due: last.DueAt.Add(-last.Wait - commitSlack)}
	case c.skipping && len(all) == 1 && len(all[0].timers) == len(due):
		next, err = p.skipAlike(ctx, all[0], next)
	}
	return own, next, more, err
}

// firstBatch cuts shares down to their first batchSize timers in the order of due. It also returns how many
// timers of due that passes, and how many it keeps.
func firstBatch(due []store.DueTimer, shares []*share) (batch []*share, passed, kept int) {
	shareOf, counts := map[string]*share{}, map[*share]int{}
	for _, s := range shares {
		for i := range s.timers {
			shareOf[s.timers[i].Key] = s
		}
	}
	for ; passed < len(due) && kept < batchSize; passed++ {
		if s := shareOf[due[passed].Key]; s != nil {
			counts[s]++
			kept++
		}
	}
	for _, s := range shares {
		if n := counts[s]; n > 0 {
			s.timers, s.next, s.Routes = s.timers[:n], s.next[:n], s.Routes[:n]
			batch = append(batch, s)
		}
	}
	return batch, passed, kept
}

// skipAlike moves a position past the timers that directly follow it and have the same partition name or
// record key as the first timer of s. SQL does that without reading their messages.
func (p *pass) skipAlike(ctx context.Context, s *share, from store.TimerPosition) (store.TimerPosition, error) {
	first, last := &s.timers[0], &s.timers[len(s.timers)-1]
	q := store.TimerSkip{Queue: p.queue, After: from, Partition: first.Partition, Limit: skipRowsMax}
	if route := s.Routes[0]; route.Message().Partition == "" && route.Count > 0 { // a hash chooses the partition
		q.RecordKey = first.RecordKey
		if q.RecordKey == nil || !bytes.Equal(q.RecordKey, last.RecordKey) || len(writer.KeyPartitions(s.Partition.Queue, q.RecordKey)) > 1 {
			return from, nil
		}
	}
	to, err := p.db.SkipTimers(ctx, q)
	return to, dbcall.Wrap("poll due timers", err)
}
