package reader

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"queenmq/queen/internal/catalog"
)

// watchSet holds the partitions to poll: those recently waited on and, with several
// brokers, those recently read from the cache.
type watchSet struct {
	requests *pollRequests

	mu      sync.Mutex
	byQueue map[int64]watchedQueue
	due     []*catalog.Partition // to be polled at once
}

// watchedQueue lists partitions by id. An id has several while the catalog replaces its queue.
type watchedQueue map[int64][]*catalog.Partition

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
	state := pollStateOf(p)
	if state.listed.Load() {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if state.listed.Swap(true) {
		return
	}
	q := w.byQueue[p.Queue.ID]
	if q == nil {
		q = watchedQueue{}
		w.byQueue[p.Queue.ID] = q
	}
	q[p.ID] = append(q[p.ID], p)
	if w.requests.listening.Load() { // a hint since the caller's read was ignored
		w.addDue(p)
		w.requests.signal()
	}
}

// markDue marks the watched ones of a queue's partitions, or all if none is named. It reports whether there are any.
func (w *watchSet) markDue(queue int64, partitions []int64) (found bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	q := w.byQueue[queue]
	if len(partitions) == 0 {
		partitions = slices.Collect(maps.Keys(q))
	}
	for _, id := range partitions {
		for _, p := range q[id] {
			w.addDue(p)
			found = true
		}
	}
	return found
}

func (w *watchSet) addDue(p *catalog.Partition) {
	if state := pollStateOf(p); !state.due {
		state.due, w.due = true, append(w.due, p)
	}
}

// takeDue returns the partitions that are due, and clears their marks.
func (w *watchSet) takeDue() (due []*catalog.Partition) {
	w.mu.Lock()
	defer w.mu.Unlock()
	due, w.due = w.due, nil
	for _, p := range due {
		pollStateOf(p).due = false
	}
	return due
}

// since drops the partitions last used before t and returns the rest.
func (w *watchSet) since(t time.Time) (out []*catalog.Partition) {
	w.mu.Lock()
	defer w.mu.Unlock()
	unused := func(p *catalog.Partition) bool {
		state := pollStateOf(p)
		state.listed.Store(false) // first, so that a concurrent touch is either seen here or waits for the lock
		state.listed.Store(max(state.waitedAt.Load(), state.cacheReadAt.Load()) >= t.UnixNano())
		return !state.listed.Load()
	}
	for queue, q := range w.byQueue {
		for id, parts := range q {
			parts = slices.DeleteFunc(parts, unused)
			q[id], out = parts, append(out, parts...)
			if len(parts) == 0 {
				delete(q, id)
			}
		}
		if len(q) == 0 {
			delete(w.byQueue, queue)
		}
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
