package share

import (
	"slices"
	"sort"
	"sync/atomic"

	"queenmq/queen/internal/segment"
)

// Limits of the segments that are kept between commits.
const (
	readAheadPartitionMax = 8 << 20
	readAheadTotalMax     = 64 << 20
)

// readAhead keeps segments that are not fully acquired yet. A segment often holds the records
// of many fetches, and the log cache has only the newest ones.
type readAhead struct {
	epoch     int32
	committed bool
	spans     []span // ascending, without overlap
	charged   int64  // the bytes that this cache has added to Service.readAheadBytes
}

// span is a cached segment. It holds every deliverable record between the offset from and seg.End.
type span struct {
	from int64
	seg  *segment.Segment
}

// use sets the database epoch and the isolation level of the next reads. It empties the cache if either has changed.
func (r *readAhead) use(epoch int32, committed bool) {
	if r.epoch != epoch || r.committed != committed {
		r.epoch, r.committed, r.spans = epoch, committed, nil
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

// trim drops the segments that end below offset, and updates total. It empties the cache if the partition's or the
// broker's memory limit is exceeded.
func (r *readAhead) trim(offset int64, total *atomic.Int64) {
	r.spans = slices.Delete(r.spans, 0, r.search(offset))
	var size int64
	for _, s := range r.spans {
		size += int64(s.seg.Size())
	}
	sum := total.Add(size - r.charged)
	if sum > readAheadTotalMax || size > readAheadPartitionMax {
		total.Add(-size)
		r.spans, size = nil, 0
	}
	r.charged = size
}
