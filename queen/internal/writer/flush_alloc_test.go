// Under the race detector, sync.Pool drops items at random, which changes the counts.

//go:build !race

package writer

import (
	"fmt"
	"testing"
	"time"

	"queenmq/queen/internal/record"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
)

// Encoding allocates a few slices regardless of the message count, and the buffer kept by
// the log cache has little spare capacity.
func TestNativeFlushAllocatesNothingPerMessage(t *testing.T) {
	flushOf := func(n int) *flush {
		en := &entry{}
		items := make([]pushItem, n)
		for i := range items {
			items[i] = newPushItem(&queentype.Message{ID: fmt.Appendf(nil, "order-%08d", i), Value: make([]byte, 256)}, 0, nil, nil)
			items[i].size = record.NativeSize(items[i].msg)
			en.items = append(en.items, &items[i])
		}
		return &flush{base: segment.NewIDBase(time.Now()), seg: &openSegment{entries: []*entry{en}}}
	}
	allocs := func(n int) float64 {
		f := flushOf(n)
		return testing.AllocsPerRun(10, func() {
			if err := f.encode(3600, 1<<20, 1<<20, suspectNone); err != nil {
				t.Fatal(err)
			}
		})
	}
	if few, many := allocs(100), allocs(1000); few > 20 || many-few > 10 {
		t.Errorf("%v allocations for 100 messages, %v for 1,000", few, many)
	}
	f := flushOf(100)
	if err := f.encode(3600, 1<<20, 1<<20, suspectNone); err != nil {
		t.Fatal(err)
	}
	if n, c := len(f.data), cap(f.data); n < 3200 || c > n+n/8+512 {
		t.Errorf("a segment of %d bytes keeps %d", n, c)
	}
}
