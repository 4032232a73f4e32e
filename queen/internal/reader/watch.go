package reader

import (
	"sync"
	"sync/atomic"
	"time"

	"queenmq/queen/internal/catalog"
)

// watchSet holds the partitions to poll: those recently waited on and, with several
// brokers, those recently read from the cache.
type watchSet struct {
	mu      sync.Mutex
	m       map[*catalog.Partition]struct{}
	byQueue map[int64]int // how many of them each queue has
}

// Add watches p for a waiting reader.
func (w *watchSet) Add(p *catalog.Partition, now time.Time) {
	w.touch(p, &pollStateOf(p).waitedAt, now)
}

// addCacheRead watches p to keep its cached log start current.
func (w *watchSet) addCacheRead(p *catalog.Partition, now time.Time) {
	w.touch(p, &pollStateOf(p).cacheReadAt, now)
}

func (w *watchSet) touch(p *catalog.Partition, lastUsed *atomic.Int64, now time.Time) {
	lastUsed.Store(now.UnixNano())
	w.mu.Lock()
	defer w.mu.Unlock()
	if _, known := w.m[p]; !known {
		w.m[p] = struct{}{}
		w.byQueue[p.Queue.ID]++
	}
}

// has reports whether a partition of the queue is watched.
func (w *watchSet) has(queue int64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.byQueue[queue] > 0
}

// since drops the partitions last used before t and returns the rest.
func (w *watchSet) since(t time.Time) []*catalog.Partition {
	w.mu.Lock()
	defer w.mu.Unlock()
	out := make([]*catalog.Partition, 0, len(w.m))
	for p := range w.m {
		if max(pollStateOf(p).waitedAt.Load(), pollStateOf(p).cacheReadAt.Load()) < t.UnixNano() {
			delete(w.m, p)
			w.byQueue[p.Queue.ID]--
			if w.byQueue[p.Queue.ID] == 0 {
				delete(w.byQueue, p.Queue.ID)
			}
			continue
		}
		out = append(out, p)
	}
	return out
}

// watch puts the items' partitions into the poll for the next WatchFor.
func (rd *Reader) watch(items []readState) {
	now := time.Now()
	for i := range items {
		rd.Watches.Add(items[i].p, now)
	}
}

// watched reports whether p is being polled, so that its watermarks are at most one poll
// old.
func (rd *Reader) watched(p *catalog.Partition, now time.Time) bool {
	return now.UnixNano()-pollStateOf(p).waitedAt.Load() < int64(rd.cfg.WatchFor)
}

// watchLogStart keeps p watched, and reports whether its cached log start is recent enough to
// serve cached segments. Another broker may have advanced the log start, so it must have been
// queried within WatchFor.
func (rd *Reader) watchLogStart(p *catalog.Partition, now time.Time) (recent bool) {
	since := func(at *atomic.Int64) time.Duration { return time.Duration(now.UnixNano() - at.Load()) }
	polled := min(since(&pollStateOf(p).waitedAt), since(&pollStateOf(p).cacheReadAt))
	if polled > rd.cfg.WatchFor/2 {
		rd.Watches.addCacheRead(p, now) // renew the watch before it expires
	}
	return polled < rd.cfg.WatchFor && since(&pollStateOf(p).queriedAt) < rd.cfg.WatchFor
}

// Tailed reports whether a fetch has recently waited at the end of p.
func (rd *Reader) Tailed(p *catalog.Partition) bool { return rd.watched(p, time.Now()) }
