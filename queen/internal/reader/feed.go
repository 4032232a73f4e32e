package reader

import (
	"context"
	"errors"
	"sync"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

const (
	// FollowFor is how long a queue's feed is polled after the last call of Follow.
	FollowFor = 3 * time.Second

	feedPageMax    = 1000   // entries of one queue in a poll
	feedEntriesMax = 20_000 // of all queues, unless that leaves each less than feedPageMin
	feedPageMin    = 20
)

// followed holds the queues whose feed is polled. The cost of that poll does not depend on their
// number of partitions.
type followed struct {
	mu     sync.Mutex
	queues map[int64]*following // guarded by mu
}

// following is the state of one queue's feed.
type following struct {
	// Guarded by followed.mu:
	queue *catalog.Queue
	until time.Time
	due   bool // to be polled at once

	position store.FeedPosition // owned by the poller
}

// Follow reports other brokers' writes to any partition of q to Config.OnWrite, for FollowFor. It starts at
// the given position, unless q is followed already.
func (rd *Reader) Follow(q *catalog.Queue, from store.FeedPosition) {
	rd.followed.mu.Lock()
	defer rd.followed.mu.Unlock()
	f := rd.followed.queues[q.ID]
	if f == nil {
		f = &following{position: from, due: true} // hints since that position were ignored
		rd.followed.queues[q.ID] = f
		rd.requests.signal()
	}
	f.queue, f.until = q, time.Now().Add(FollowFor)
}

// markDue reports whether the queue is followed.
func (fd *followed) markDue(queue int64) bool {
	fd.mu.Lock()
	defer fd.mu.Unlock()
	f := fd.queues[queue]
	if f != nil {
		f.due = true
	}
	return f != nil
}

// take drops the queues that are no longer followed, and returns all others or those that are due.
func (fd *followed) take(all bool, now time.Time) (states []*following, queues []*catalog.Queue) {
	fd.mu.Lock()
	defer fd.mu.Unlock()
	for id, f := range fd.queues {
		if now.After(f.until) {
			delete(fd.queues, id)
		} else if all || f.due {
			f.due, states, queues = false, append(states, f), append(queues, f.queue)
		}
	}
	return states, queues
}

// pollFeed reads the next page of all followed feeds, or of those that are due. It reports whether it found
// a write that this broker did not know of, and how many queues and partitions it read.
func (rd *Reader) pollFeed(ctx context.Context, all bool) (found bool, read int, err error) {
	states, queues := rd.followed.take(all, time.Now())
	if len(states) == 0 {
		return false, 0, nil
	}
	ids, positions := make([]int64, len(states)), make([]store.FeedPosition, len(states))
	for i, f := range states {
		ids[i], positions[i] = queues[i].ID, f.position
	}
	ctx, cancel := context.WithTimeout(ctx, rd.cfg.CallTimeout)
	defer cancel()
	pages, err := rd.db.ReadFeed(ctx, ids, positions, min(max(feedEntriesMax/len(ids), feedPageMin), feedPageMax))
	if err != nil {
		return false, 0, dbcall.Wrap("poll the feed", err)
	}
	for i, page := range pages {
		for _, w := range page.Written {
			p, err := rd.catalog.Adopt(ctx, queues[i], w.PartitionRow)
			if err != nil && !errors.Is(err, queentype.ErrUnknownQueue) {
				return found, read, err
			}
			if p != nil {
				moved := rd.observe(p, store.Mark{Incarnation: w.Incarnation, LogStart: w.LogStart, NextOffset: w.NextOffset, Txn: w.Txn})
				found = found || moved
			}
		}
		states[i].position = page.Next
		if page.More {
			rd.followed.markDue(ids[i])
			rd.requests.signal()
		}
		found, read = found || page.More, read+1+len(page.Written)
	}
	return found, read, nil
}
