package share

import (
	"slices"
	"sort"
	"sync/atomic"
	"time"

	"queenmq/queen/internal/segment"
)

const (
	// readAheadTotalMax limits the memory that all partitions keep between commits.
	readAheadTotalMax = 64 << 20
	// newBytesReserve is the part of that memory which only segments with new records may use.
	newBytesReserve = 16 << 20
	// passedBytesMax limits the segments that a partition keeps only for redeliveries and for records that wait for their keys.
	passedBytesMax = 8 << 20
)

// readAhead keeps segments that are not fully acquired yet. A segment often holds the records
// of many fetches, and the log cache has only the newest ones.
type readAhead struct {
	epoch     int32
	committed bool
	spans     []span // ascending, without overlap
	byKey     keyCache
	charged   int64 // the bytes that this cache has added to RecordLocks.readAheadBytes
}

// span is a cached segment. It holds every deliverable record between the offset from and seg.End.
type span struct {
	from int64
	seg  *segment.Segment
}

func (s span) size() int64 { return int64(s.seg.Size()) }

// use sets the database epoch and the isolation level of the next reads. It empties the cache if either has changed.
func (r *readAhead) use(epoch int32, committed bool) {
	if r.epoch != epoch || r.committed != committed {
		*r = readAhead{epoch: epoch, committed: committed, charged: r.charged}
	}
}

func (r *readAhead) search(offset int64) int {
	return sort.Search(len(r.spans), func(i int) bool { return r.spans[i].seg.End >= offset })
}

// at returns the segment that covers an offset, or nil.
func (r *readAhead) at(offset int64) *segment.Segment {
	if i := r.search(offset); i < len(r.spans) && r.spans[i].from <= offset {
		return r.spans[i].seg
	}
	return nil
}

// add stores the result of a read that began at an offset which was not covered.
func (r *readAhead) add(from int64, segs []*segment.Segment) {
	first := r.search(from)
	spans := make([]span, len(segs))
	for i, seg := range segs {
		spans[i], from = span{from, seg}, seg.End+1
	}
	rest := r.search(from)
	if rest < len(r.spans) {
		r.spans[rest].from = max(r.spans[rest].from, from)
	}
	r.spans = slices.Replace(r.spans, first, rest, spans...)
}

// limits returns the memory that the cache may use for new records, and the size up to which it may add passed ones. Both
// are a part of what the other caches leave free, so busy partitions converge on equal shares and leave some for the next.
func (r *readAhead) limits(total *atomic.Int64) (forNew, withPassed int64) {
	free := max(readAheadTotalMax-total.Load()+r.charged, 0)
	return free / 2, max(free-newBytesReserve, 0) * 2 / 3
}

// trim drops the records that a group in the state s no longer needs, enforces the memory limit, and updates total.
// Memory goes first to the segments with new records, then to byKey, and then to the newest of the other segments.
func (r *readAhead) trim(s *snapshot, total *atomic.Int64) {
	r.spans = slices.Delete(r.spans, 0, r.search(s.lowestNeeded()))
	forNew, limit := r.limits(total)
	first := r.search(s.Next)
	var size int64
	for i := first; i < len(r.spans); i++ {
		if size+r.spans[i].size() > forNew {
			r.spans = slices.Delete(r.spans, i, len(r.spans))
			break
		}
		size += r.spans[i].size()
	}
	if s.Waiting == 0 && len(s.Available) == 0 {
		r.byKey = keyCache{}
	}
	r.byKey.trim(s.Start, max(limit-size, 0), time.Now())
	size += r.byKey.size
	for limit = min(limit, size+passedBytesMax); first > 0 && size+r.spans[first-1].size() <= limit; first-- {
		size += r.spans[first-1].size()
	}
	r.spans = slices.Delete(r.spans, 0, first)
	sum := total.Add(size - r.charged)
	if sum > readAheadTotalMax { // other partitions have grown at the same time
		total.Add(-size)
		r.spans, r.byKey, size = nil, keyCache{}, 0
	}
	r.charged = size
}

// lowestNeeded returns the lowest offset that the next proposals are likely to read.
func (s *snapshot) lowestNeeded() int64 {
	if s.KeyOrder && s.Waiting > 0 {
		return s.Start // most records wait only briefly for their keys
	}
	lowest := s.Next
	if len(s.Available) > 0 {
		lowest = s.Available[0][0]
	}
	for _, r := range s.Retries {
		lowest = min(lowest, r[0])
	}
	return lowest
}
