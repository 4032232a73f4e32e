package dedup

import (
	"sync"
	"time"
)

// notes holds a small record for partitions without an entry: when they may be loaded again, and
// how large they would be. Losing a note is safe. At worst it causes an unnecessary load.
type notes struct {
	max int

	mu sync.Mutex
	m  map[int64]note // guarded by mu; at most max notes
}

// note describes one uncached partition. Times are nanoseconds since the cache was created.
type note struct {
	until int64 // earliest time of the next load
	asks  int64 // lookups since the partition was last suppressed

	// The last measurement: the entry had this many bytes and ids at time at, with a window of this
	// many seconds. grown counts the IDs committed since.
	bytes, ids, grown int64
	at                int64
	window            int32

	suppressed bool // rejected or evicted for lack of memory

	// If tiny is set, the window had width offsets when the partition's next offset was tinyAt.
	tiny   bool
	width  int64
	tinyAt int64
}

// update applies f to a partition's note, creating the note if needed, and returns the result.
func (n *notes) update(partition int64, now int64, f func(*note)) note {
	n.mu.Lock()
	defer n.mu.Unlock()
	t, ok := n.m[partition]
	if !ok && len(n.m) >= n.max {
		n.prune(now)
	}
	f(&t)
	if n.m == nil {
		n.m = make(map[int64]note)
	}
	n.m[partition] = t
	return t
}

func (n *notes) get(partition int64) (note, bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	t, ok := n.m[partition]
	return t, ok
}

// grew adds newly committed IDs to a partition's note, if it has one.
func (n *notes) grew(partition, ids int64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if t, ok := n.m[partition]; ok {
		t.grown += ids
		n.m[partition] = t
	}
}

// prune deletes the notes without an active cooldown or backoff. It then deletes arbitrary notes
// until the map is less than three quarters full.
func (n *notes) prune(now int64) {
	for p, t := range n.m {
		if t.until <= now {
			delete(n.m, p)
		}
	}
	for p := range n.m {
		if len(n.m) < n.max*3/4 {
			break
		}
		delete(n.m, p)
	}
}

func (n *notes) remove(partition int64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.m, partition)
}

func (n *notes) removeAll() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.m = nil
}

// suppressed returns the number of suppressed partitions and the total number of notes.
func (n *notes) suppressed() (held, all int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, t := range n.m {
		if t.suppressed {
			held++
		}
	}
	return held, len(n.m)
}

// estimate returns the expected size in bytes of the partition's entry if it were loaded now. It
// assumes that the measured IDs expire at an even rate, and adds the IDs committed since.
func (t note) estimate(now int64, window int32) int64 {
	if t.bytes == 0 || t.window == 0 {
		return 0
	}
	bytes := float64(t.bytes)
	perID := bytes / float64(max(1, t.ids))
	if window < t.window {
		bytes *= float64(window) / float64(t.window)
	}
	left := 1 - time.Duration(now-t.at).Seconds()/float64(window)
	return int64(bytes*max(0, left) + min(perID, 16)*float64(t.grown))
}
