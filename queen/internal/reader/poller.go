package reader

import (
	"cmp"
	"context"
	"slices"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/delay"
	"queenmq/store"
)

// Run polls the watermarks of watched partitions and the feeds of followed queues until ctx is done,
// to detect other brokers' writes and deletions. Local writes wake their readers directly.
func (rd *Reader) Run(ctx context.Context) {
	pause := rd.cfg.PollMax
	logError := dbcall.ErrorLogger(rd.log, "poll for other brokers' writes")
	var was membership
	var hintFrom time.Time // a hint does not bring a poll forward to before this time
	for next := time.Now().Add(pause); ; {
		hinted := rd.awaitHint(ctx, min(rd.cfg.PollMax, time.Until(next)))
		if ctx.Err() != nil {
			return
		}
		if hinted && hintFrom.Before(next) {
			next = hintFrom
			delay.Sleep(ctx, min(rd.cfg.PollMax, time.Until(next)))
		}
		rd.syncEpoch()
		began := time.Now()
		if early := began.Before(next); early || pause > rd.cfg.PollMax {
			// An expensive poll is postponed, unless the set of brokers has changed.
			changed := rd.refreshMembership(ctx, &was)
			if early && !changed {
				continue
			}
		}
		found, polled, err := rd.pollOnce(ctx)
		was.alone = rd.brokers.Alone()
		took := dbcall.EstimateWork(time.Since(began), polled)
		pause, hintFrom = rd.cfg.pollPause(pause, found, was.alone, took), time.Now().Add(pollShareHinted*took)
		if err != nil {
			if ctx.Err() == nil {
				logError(err)
			}
			pause = rd.cfg.PollMax // a failed poll's duration does not measure its cost
		}
		next = time.Now().Add(pause)
	}
}

// Hint reports that another broker has written to the queues, or to any if there are none. If a reader
// waits there, the next poll starts at once.
func (rd *Reader) Hint(queues []int64) {
	if len(queues) == 0 || slices.ContainsFunc(queues, func(id int64) bool { return rd.Watches.has(id) || rd.followed.has(id) }) {
		select {
		case rd.hinted <- struct{}{}:
		default:
		}
	}
}

// awaitHint waits for up to d, and reports whether there was a hint.
func (rd *Reader) awaitHint(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-rd.hinted:
		return true
	case <-t.C:
	case <-ctx.Done():
	}
	return false
}

// membership is the poller's last view of the other brokers.
type membership struct {
	sole  store.Registrations // zero if other brokers may write
	alone bool                // the registry lists no peer, which allows long pauses
}

// refreshMembership updates was, and reports whether it has changed.
func (rd *Reader) refreshMembership(ctx context.Context, was *membership) bool {
	now := membership{alone: rd.brokers.Alone()}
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
func (rd *Reader) pollOnce(ctx context.Context) (found bool, polled int, err error) {
	written, read, feedErr := rd.pollFeed(ctx)
	found, polled, err = rd.pollWatched(ctx)
	return found || written, polled + read, cmp.Or(err, feedErr)
}

// pollWatched refreshes the watermarks of watched partitions and wakes the readers of each
// log whose end moved. It reports whether any moved and how many partitions it polled.
//
// Log start offsets are polled here and not through the catalog version, because every
// retention step would then update the one row that all catalog changes share.
func (rd *Reader) pollWatched(ctx context.Context) (found bool, polled int, err error) {
	// Poll for longer than watched trusts a watermark, so trusted watermarks are always
	// polled.
	parts := rd.leaveToFeed(rd.Watches.since(time.Now().Add(-2 * rd.cfg.WatchFor)))
	if len(parts) == 0 {
		return false, 0, nil
	}
	ids := make([]int64, len(parts))
	before := make([]catalog.Watermarks, len(parts))
	for i, p := range parts {
		ids[i] = p.ID
		before[i] = p.Watermarks()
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
		p.Observe(r.Incarnation, r.LogStart, r.NextOffset, r.Txn)
		pollStateOf(p).queriedAt.Store(began.UnixNano())
		if now := p.Watermarks(); !before[i].Known || now.Next != before[i].Next {
			found = true
			rd.waiters.Wake(p.ID)
			rd.Announce(p)
		}
	}
	return found, len(parts), nil
}
