package reader

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/store"
	"queenmq/store/delay"
)

// Run polls the watermarks of watched partitions and the feeds of followed queues until ctx is done,
// to detect other brokers' writes and deletions. Between the polls of all of them, it polls those that
// hints name. Local writes wake their readers directly.
func (rd *Reader) Run(ctx context.Context) {
	pause := rd.cfg.PollMax
	logError := dbcall.ErrorLogger(rd.log, "poll for other brokers' writes")
	var was membership
	var hintFrom time.Time // a hint does not start a poll before this time
	for next := time.Now().Add(pause); ; {
		hinted := rd.awaitHint(ctx, min(rd.cfg.PollMax, time.Until(next)))
		if hinted {
			delay.Sleep(ctx, min(time.Until(next), time.Until(hintFrom)))
		}
		if ctx.Err() != nil {
			return
		}
		rd.syncEpoch()
		began := time.Now()
		all := rd.requests.all.Swap(false) || !began.Before(next)
		if !all || pause > rd.cfg.PollMax {
			// An expensive poll is postponed, unless the set of brokers has changed.
			changed := rd.refreshMembership(ctx, &was)
			all = all || changed
		}
		if !all && !hinted {
			continue
		}
		found, polled, err := rd.pollOnce(ctx, all)
		rd.polled.Add(int64(polled))
		took := dbcall.EstimateWork(time.Since(began), polled)
		hintFrom = time.Now().Add(pollShareHinted * took)
		switch {
		case err != nil:
			if ctx.Err() == nil {
				logError(err)
			}
			pause = rd.cfg.PollMax // a failed poll's duration does not measure its cost
			next = time.Now().Add(pause)
		case all:
			was.alone = rd.brokers.Alone()
			pause = rd.cfg.pollPause(pause, found, was.alone, took)
			if rd.requests.listening.Load() && !rd.brokers.Draining() {
				pause = max(pause, rd.IdlePause(polled))
			}
			next = time.Now().Add(pause)
		}
	}
}

// awaitHint waits for up to d, and reports whether there was a hint.
func (rd *Reader) awaitHint(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-rd.requests.wake:
		return true
	case <-t.C:
	case <-ctx.Done():
	}
	return false
}

// membership is the poller's last view of the other brokers.
type membership struct {
	sole     store.Registrations // zero if other brokers may write
	alone    bool                // the registry lists no peer, which allows long pauses
	draining bool                // a peer may take itself for alone, and send no hints
}

// refreshMembership updates was, and reports whether it has changed.
func (rd *Reader) refreshMembership(ctx context.Context, was *membership) bool {
	now := membership{alone: rd.brokers.Alone(), draining: rd.brokers.Draining()}
	var err error
	now.sole, err = rd.brokers.SoleBroker(ctx)
	if err != nil || now == *was {
		return false
	}
	*was = now
	return true
}

// The pause after a poll is at least this multiple of its duration, to limit database
// load.
const (
	pollShare       = 10
	pollShareHinted = 4   // when another broker has reported a write
	pollShareAlone  = 200 // when no other broker is known
)

// IdlePause returns the time between two polls of partitions whose writes are found without them.
func (rd *Reader) IdlePause(partitions int) time.Duration {
	const pausePerPartition = 10 * time.Millisecond
	return min(time.Duration(partitions)*pausePerPartition, rd.cfg.WatchFor/4)
}

// pollPause returns the pause before the next poll. It is PollMin after a write was found
// and doubles up to PollMax otherwise. A single broker uses PollMax. An expensive poll
// lengthens the pause in all cases.
func (c *Config) pollPause(last time.Duration, found, alone bool, took time.Duration) time.Duration {
	if alone {
		return max(c.PollMax, pollShareAlone*took)
	}
	if found {
		return max(c.PollMin, pollShare*took)
	}
	return max(min(2*last, c.PollMax), pollShare*took)
}

// pollOnce reports whether it found a write, and how many partitions and queues it polled.
func (rd *Reader) pollOnce(ctx context.Context, all bool) (found bool, polled int, err error) {
	written, read, feedErr := rd.pollFeed(ctx, all)
	found, polled, err = rd.pollWatched(ctx, all)
	return found || written, polled + read, cmp.Or(err, feedErr)
}

// pollWatched refreshes the watermarks of all watched partitions, or of those that are due, and wakes the readers of each
// log whose end moved. It reports whether any moved and how many partitions it polled.
//
// Log start offsets are polled here and not through the catalog version, because every
// retention step would then update the one row that all catalog changes share.
func (rd *Reader) pollWatched(ctx context.Context, all bool) (found bool, polled int, err error) {
	parts := rd.Watches.takeDue()
	if all {
		// Poll for longer than watched trusts a watermark, so trusted watermarks are always polled.
		parts = rd.Watches.since(time.Now().Add(-2 * rd.cfg.WatchFor))
	}
	if len(parts) == 0 {
		return false, 0, nil
	}
	ids := make([]int64, len(parts))
	for i, p := range parts {
		ids[i] = p.ID
	}
	ctx, cancel := context.WithTimeout(ctx, rd.cfg.CallTimeout)
	defer cancel()
	began := time.Now()
	rows, err := rd.db.Marks(ctx, ids)
	if err != nil {
		return false, 0, dbcall.Wrap("poll watermarks", err)
	}
	for i, r := range rows {
		p := parts[i]
		if !r.Found {
			rd.catalog.Invalidate(p.Queue)
			rd.waiters.Wake(p.ID)
			continue
		}
		moved := rd.observe(p, r)
		found = found || moved
		pollStateOf(p).queriedAt.Store(began.UnixNano())
	}
	return found, len(parts), nil
}

// observe records polled watermarks. It announces a write and reports true, unless this broker has announced
// the same log end before. The cached watermarks alone cannot tell, because reads update them and wake nobody.
func (rd *Reader) observe(p *catalog.Partition, m store.Mark) bool {
	before := p.Watermarks()
	p.Observe(m.Incarnation, m.LogStart, m.NextOffset, m.Txn)
	if m.LogStart > before.LogStart {
		rd.waiters.Mark(p.ID)
	}
	if next := p.Watermarks().Next; before.Known && before.Next == next && pollStateOf(p).announced.Load() == next {
		return false
	}
	rd.Announce(p)
	rd.waiters.Wake(p.ID)
	return true
}

// Announce reports a committed write to Config.OnWrite. Polls will not report it again.
func (rd *Reader) Announce(p *catalog.Partition) {
	pollStateOf(p).announced.Store(p.Watermarks().Next)
	rd.onWrite(p)
}

// pollRequests brings the next poll forward. What is due is in watchSet and followed.
type pollRequests struct {
	wake      chan struct{} // capacity 1
	all       atomic.Bool   // everything is due
	listening atomic.Bool   // other brokers' hints arrive
}

func (r *pollRequests) signal() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// Hint reports that another broker has written to partitions of a queue, or to any of them if none is
// named. Those with readers are polled at once, and Hint reports whether there are any.
func (rd *Reader) Hint(queue int64, partitions []int64) bool {
	watched, followed := rd.Watches.markDue(queue, partitions), rd.followed.markDue(queue)
	if watched || followed {
		rd.requests.signal()
	}
	return watched || followed
}

// HintAll reports that another broker may have written to any queue.
func (rd *Reader) HintAll() {
	rd.requests.all.Store(true)
	rd.requests.signal()
}

// SetListening says whether other brokers' hints arrive. While they do, the poll of all partitions only has to
// find lost hints and new log starts, and so runs less often.
func (rd *Reader) SetListening(listening bool) {
	if rd.requests.listening.Swap(listening) != listening {
		rd.HintAll()
	}
}
