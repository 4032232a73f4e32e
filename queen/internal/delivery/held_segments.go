package delivery

import (
	"sync"

	"queenmq/queen/internal/segment"
	"queenmq/store"
)

// heldBytesMax limits the memory of heldSegments.
const heldBytesMax = 32 << 20

// rowLoader decodes a segment of a claim.
type rowLoader func(store.SegmentRow) (*segment.Segment, error)

// heldKey identifies a group's cursor in a partition.
type heldKey struct {
	group     string
	partition int64
}

// heldSegments keeps the segment in which each cursor's latest lease ended. A segment can hold
// thousands of messages, and each pop of one message would otherwise read all of them.
type heldSegments struct {
	mu       sync.Mutex
	segments map[heldKey]*heldSegment
	bytes    int
}

// heldSegment is a decoded segment, with the version by which SQL checks that it is still current. It is immutable.
type heldSegment struct {
	store.SegmentVersion
	segment *segment.Segment
}

func (h *heldSegment) version() *store.SegmentVersion {
	if h == nil {
		return nil
	}
	return &h.SegmentVersion
}

// get returns a cursor's segment, or nil.
func (c *heldSegments) get(cursor heldKey) *heldSegment {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.segments[cursor]
}

// loader returns the rowLoader for a fast claim that was granted up to the offset leaseEnd. held is the cached segment
// that the claim named, for which SQL returns a row without data. The loader caches the claim's last segment if that
// extends beyond the lease.
func (c *heldSegments) loader(cursor heldKey, held *heldSegment, epoch int32, leaseEnd int64) rowLoader {
	return func(row store.SegmentRow) (*segment.Segment, error) {
		loaded := held
		if row.Header != nil {
			s, err := segment.LoadRow(row)
			if err != nil {
				return nil, err
			}
			loaded = &heldSegment{store.SegmentVersion{Epoch: epoch, Base: row.Base, End: row.End, Size: row.Size}, s}
		}
		if row.End > leaseEnd {
			c.set(cursor, loaded)
		} else if held != nil {
			c.set(cursor, nil)
		}
		return loaded.segment, nil
	}
}

// set replaces a cursor's segment, or removes it if h is nil. It evicts at random.
func (c *heldSegments) set(cursor heldKey, h *heldSegment) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remove(cursor)
	if h == nil || h.segment.Size() > heldBytesMax {
		return
	}
	c.bytes += h.segment.Size()
	for other := range c.segments {
		if c.bytes <= heldBytesMax {
			break
		}
		c.remove(other)
	}
	if c.segments == nil {
		c.segments = map[heldKey]*heldSegment{}
	}
	c.segments[cursor] = h
}

// remove drops a cursor's segment. The caller holds mu.
func (c *heldSegments) remove(cursor heldKey) {
	if h := c.segments[cursor]; h != nil {
		c.bytes -= h.segment.Size()
		delete(c.segments, cursor)
	}
}
