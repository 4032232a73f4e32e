package reader

import (
	"sort"
	"sync"
	"time"

	"queenmq/queen/internal/segment"
)

// Cache holds the newest committed segments, so that caught-up consumers need no SQL. For
// each partition it holds a run: consecutive segments of one database epoch, ending with
// the newest segment added.
//
// It holds at most bytesMax bytes and evicts in insertion order across all partitions. It
// is safe for concurrent use. The lock order is shard, then order.mu.
type Cache struct {
	bytesMax int64
	shards   [tailShards]tailShard
	order    tailOrder
	Disk     *disk // receives evicted segments
}

const tailShards = 32 // a power of two

type tailShard struct {
	mu   sync.RWMutex
	runs map[int64][]*tailNode // by partition; never an empty run

	compactedAt time.Time // the last call of Compacted
}

// tailNode is a cached segment. Only its list fields change.
type tailNode struct {
	partition int64
	dbEpoch   int32 // the same throughout a run
	segment   *segment.Segment
	age       uint64 // ascending in the order of addition
	// Guarded by order.mu. An evicted node leaves the list first and its run afterwards.
	listed     bool
	prev, next *tailNode
}

// tailOrder is the list of all nodes, oldest first.
type tailOrder struct {
	mu             sync.Mutex
	oldest, newest *tailNode
	bytes          int64
	age            uint64
}

// NewCache returns a Cache of bytesMax bytes with the disk tier disabled.
func NewCache(bytesMax int64) *Cache {
	t := &Cache{bytesMax: bytesMax, Disk: NewDiskCache("", 0, nil)}
	for i := range t.shards {
		t.shards[i].runs = make(map[int64][]*tailNode)
	}
	return t
}

func (t *Cache) shard(partition int64) *tailShard { return &t.shards[uint64(partition)%tailShards] }

// Add caches a segment committed in the given database epoch. A segment after a gap
// replaces the run. A segment that ends at or before the run's end is ignored, so the
// known log end does not move back. That check is impossible once a partition is fully
// evicted, so callers add in ascending order.
func (t *Cache) Add(partition int64, dbEpoch int32, s *segment.Segment) {
	t.AddAsOf(partition, dbEpoch, s, time.Now())
}

// AddAsOf is Add for a segment that a query read or wrote no earlier than requested. It ignores
// the segment if compaction may have changed it since.
func (t *Cache) AddAsOf(partition int64, dbEpoch int32, s *segment.Segment, requested time.Time) {
	sh := t.shard(partition)
	sh.mu.Lock()
	if sh.compactedAt.After(requested) {
		sh.mu.Unlock()
		return
	}
	run := sh.runs[partition]
	var dropped []*tailNode
	if len(run) > 0 {
		last := run[len(run)-1]
		if dbEpoch < last.dbEpoch || dbEpoch == last.dbEpoch && s.End <= last.segment.End {
			sh.mu.Unlock()
			return
		}
		if dbEpoch > last.dbEpoch || s.Base != last.segment.End+1 {
			run, dropped = nil, run
		}
	}
	node := &tailNode{partition: partition, dbEpoch: dbEpoch, segment: s}
	evicted := t.order.add(node, dropped, t.bytesMax)
	sh.runs[partition] = append(run, node)
	sh.mu.Unlock()
	for _, n := range evicted {
		t.evict(n)
	}
}

// evict moves victim and the older nodes of its run to the disk tier. All of them have
// already left the list.
func (t *Cache) evict(victim *tailNode) {
	sh := t.shard(victim.partition)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	run := sh.runs[victim.partition]
	n := 0
	for n < len(run) && run[n].age <= victim.age {
		t.Disk.offer(run[n].partition, run[n].dbEpoch, run[n].segment)
		run[n] = nil
		n++
	}
	if n == len(run) {
		delete(sh.runs, victim.partition)
	} else {
		sh.runs[victim.partition] = run[n:]
	}
}

// Segments returns the segments from offset on, up to maxBytes but at least one. end is
// the offset after the run. ok is false on a miss. If offset equals end, ok is true and
// there are no segments.
func (t *Cache) Segments(partition int64, dbEpoch int32, offset int64, maxBytes int) (segments []*segment.Segment, end int64, ok bool) {
	sh := t.shard(partition)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	run, end, ok := sh.from(partition, dbEpoch, offset)
	n := 0
	for _, node := range run {
		n += len(node.segment.Data)
		if n > maxBytes && len(segments) > 0 {
			break
		}
		segments = append(segments, node.segment)
	}
	return segments, end, ok
}

// from returns the run starting at the segment that holds offset. The caller holds mu.
func (sh *tailShard) from(partition int64, dbEpoch int32, offset int64) (run []*tailNode, end int64, ok bool) {
	run = sh.runs[partition]
	if len(run) == 0 || run[0].dbEpoch != dbEpoch {
		return nil, 0, false
	}
	end = run[len(run)-1].segment.End + 1
	if offset < run[0].segment.Base || offset > end {
		return nil, end, false
	}
	i := sort.Search(len(run), func(i int) bool { return run[i].segment.End >= offset })
	return run[i:], end, true
}

// Invalidate drops a partition, which was deleted or can no longer be trusted.
func (t *Cache) Invalidate(partition int64) {
	sh := t.shard(partition)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	t.order.remove(sh.runs[partition])
	delete(sh.runs, partition)
	t.Disk.invalidate(partition)
}

// Compacted is Invalidate after a compaction. It also keeps the queries in flight from adding
// their segments through AddAsOf.
func (t *Cache) Compacted(partition int64) {
	sh := t.shard(partition)
	sh.mu.Lock()
	sh.compactedAt = time.Now()
	sh.mu.Unlock()
	t.Invalidate(partition)
}

// InvalidateBelow drops every segment that begins below a new log start, including a
// segment that straddles it.
func (t *Cache) InvalidateBelow(partition, start int64) {
	sh := t.shard(partition)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	run := sh.runs[partition]
	n := sort.Search(len(run), func(i int) bool { return run[i].segment.Base >= start })
	t.order.remove(run[:n])
	clear(run[:n])
	if n == len(run) {
		delete(sh.runs, partition)
	} else {
		sh.runs[partition] = run[n:]
	}
	t.Disk.invalidateBelow(partition, start)
}

// InvalidateAll empties the cache. Call it when the database epoch changes.
func (t *Cache) InvalidateAll() {
	for i := range t.shards {
		sh := &t.shards[i]
		sh.mu.Lock()
		for _, run := range sh.runs {
			t.order.remove(run)
		}
		clear(sh.runs)
		t.Disk.invalidateAll()
		sh.mu.Unlock()
	}
}

// tailNodeOverhead is the size of a node and its pointer in the run.
const tailNodeOverhead = 64

func (n *tailNode) bytes() int64 { return int64(n.segment.Size() + tailNodeOverhead) }

// add removes dropped, appends node and evicts the oldest nodes until the list fits in
// bytesMax.
func (o *tailOrder) add(node *tailNode, dropped []*tailNode, bytesMax int64) (evicted []*tailNode) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, n := range dropped {
		o.unlist(n)
	}
	o.age++
	node.age, node.listed, node.prev = o.age, true, o.newest
	if o.newest != nil {
		o.newest.next = node
	} else {
		o.oldest = node
	}
	o.newest = node
	o.bytes += node.bytes()
	for o.bytes > bytesMax {
		n := o.oldest
		o.unlist(n)
		evicted = append(evicted, n)
	}
	return evicted
}

func (o *tailOrder) remove(nodes []*tailNode) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, n := range nodes {
		o.unlist(n)
	}
}

// unlist removes n from the list, if present. The caller holds mu.
func (o *tailOrder) unlist(n *tailNode) {
	if !n.listed {
		return
	}
	if n.prev != nil {
		n.prev.next = n.next
	} else {
		o.oldest = n.next
	}
	if n.next != nil {
		n.next.prev = n.prev
	} else {
		o.newest = n.prev
	}
	n.listed, n.prev, n.next = false, nil, nil
	o.bytes -= n.bytes()
}
