package reader

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/store"
)

const (
	// FollowFor is how long a queue's feed is polled after the last call of Follow.
	FollowFor = 3 * time.Second

	feedPageMax    = 1000   // entries of one queue in a poll
	feedEntriesMax = 20_000 // of all queues, unless that leaves each less than feedPageMin
	feedPageMin    = 20

	// feedWatchedMin is the number of a topic's watched partitions from which its feed costs less to poll.
	feedWatchedMin = 200
)

// followed holds the queues whose feed is polled. The cost of that poll does not depend on their
// number of partitions.
type followed struct {
	mu     sync.Mutex
	queues map[int64]*following // guarded by mu
}

// following is the state of one queue's feed.
type following struct {
	queue *catalog.Queue // guarded by followed.mu, as is until
	until time.Time

	// Owned by the poller:
	position store.FeedPosition
	// since is a time from which the polls have reported all writes to the partitions of reported, in epoch.
	// It is zero if the last poll has failed or left entries unread.
	since    time.Time
	reported *catalog.Queue
	epoch    int32
}

// Follow reports other brokers' writes to any partition of q to Config.OnWrite, for FollowFor. It starts at
// the given position, unless q is followed already.
func (rd *Reader) Follow(q *catalog.Queue, from store.FeedPosition) { rd.follow(q, from) }

func (rd *Reader) follow(q *catalog.Queue, from store.FeedPosition) *following {
	rd.followed.mu.Lock()
	defer rd.followed.mu.Unlock()
	f := rd.followed.queues[q.ID]
	if f == nil {
		f = &following{position: from}
		rd.followed.queues[q.ID] = f
	}
	f.queue, f.until = q, time.Now().Add(FollowFor)
	return f
}

func (fd *followed) has(queue int64) bool {
	fd.mu.Lock()
	defer fd.mu.Unlock()
	return fd.queues[queue] != nil
}

// leaveToFeed follows the topics that have many watched partitions. It returns the partitions whose
// watermarks must still be polled: the feed does not report log starts, nor earlier writes.
func (rd *Reader) leaveToFeed(watched []*catalog.Partition) []*catalog.Partition {
	if len(watched) < feedWatchedMin || rd.brokers.Alone() {
		return watched
	}
	counts := map[*catalog.Queue]int{}
	for _, p := range watched {
		counts[p.Queue]++
	}
	currentFrom := map[*catalog.Queue]int64{} // watermarks that were queried later are current
	recent := time.Now().Add(-rd.cfg.WatchFor / 4).UnixNano()
	for q, n := range counts {
		if n >= feedWatchedMin && q.Describe().Fixed {
			f := rd.follow(q, store.FeedPosition{})
			if f.reported == q && !f.since.IsZero() && f.epoch == rd.db.Incarnation().Epoch {
				currentFrom[q] = max(f.since.UnixNano(), recent)
			}
		}
	}
	all := len(watched)
	watched = slices.DeleteFunc(watched, func(p *catalog.Partition) bool {
		from, followed := currentFrom[p.Queue]
		return followed && pollStateOf(p).queriedAt.Load() > from
	})
	rd.leftToFeed.Store(int64(all - len(watched)))
	return watched
}

// current drops the queues that are no longer followed, and returns the rest.
func (fd *followed) current(now time.Time) (states []*following, queues []*catalog.Queue) {
	fd.mu.Lock()
	defer fd.mu.Unlock()
	for id, f := range fd.queues {
		if now.After(f.until) {
			delete(fd.queues, id)
		} else {
			states, queues = append(states, f), append(queues, f.queue)
		}
	}
	return states, queues
}

// pollFeed reads the next page of each followed feed. It reports whether it found a write that this
// broker did not know of, and how many queues and partitions it read.
func (rd *Reader) pollFeed(ctx context.Context) (found bool, read int, err error) {
	states, queues := rd.followed.current(time.Now())
	if len(states) == 0 {
		return false, 0, nil
	}
	ids, positions := make([]int64, len(states)), make([]store.FeedPosition, len(states))
	since, epoch := make([]time.Time, len(states)), rd.db.Incarnation().Epoch
	for i, f := range states {
		ids[i], positions[i] = queues[i].ID, f.position
		if f.reported == queues[i] && f.epoch == epoch {
			since[i] = f.since
		}
		f.since, f.reported, f.epoch = time.Time{}, queues[i], epoch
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
			if err != nil && !errors.Is(err, model.ErrUnknownQueue) {
				return found, read, err
			}
			if p != nil {
				moved := rd.observe(p, &w)
				found = found || moved
			}
		}
		states[i].position = page.Next
		if !page.More {
			states[i].since = cmp.Or(since[i], time.Now())
		}
		found, read = found || page.More, read+1+len(page.Written)
	}
	return found, read, nil
}

// observe records the watermarks of a feed entry. It announces the write and reports true, unless this
// broker has announced the same log end before.
func (rd *Reader) observe(p *catalog.Partition, w *store.WrittenPartition) bool {
	p.Observe(w.Incarnation, w.LogStart, w.NextOffset, w.Txn)
	if pollStateOf(p).announced.Load() == p.Watermarks().Next {
		return false
	}
	rd.waiters.Wake(p.ID)
	rd.Announce(p)
	return true
}

// Announce reports a committed write to Config.OnWrite. The feed will not report it again.
func (rd *Reader) Announce(p *catalog.Partition) {
	pollStateOf(p).announced.Store(p.Watermarks().Next)
	rd.onWrite(p)
}
