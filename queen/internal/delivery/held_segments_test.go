package delivery

import (
	"testing"

	"queenmq/queen/internal/segment"
)

func TestHeldSegmentsStayWithinTheirLimit(t *testing.T) {
	t.Parallel()
	var c heldSegments
	held := &heldSegment{segment: &segment.Segment{Data: make([]byte, 1<<20)}}
	for partition := range int64(100) {
		cursor := heldKey{"g", partition}
		c.set(cursor, held)
		c.set(cursor, held)
		if c.get(cursor) != held || c.bytes > heldBytesMax || c.bytes != len(c.segments)*held.segment.Size() {
			t.Fatalf("%d segments count as %d bytes after partition %d", len(c.segments), c.bytes, partition)
		}
	}
	if len(c.segments) != 31 {
		t.Errorf("%d segments of a little over 1 MiB are held, want 31", len(c.segments))
	}
}
