package reader

import (
	"testing"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
)

// A pop decodes all its partitions with one budget, which its first message may exceed.
func TestNothingIsDecodedAfterAMessageBeyondTheBudget(t *testing.T) {
	t.Parallel()
	now := time.Now()
	data, entries := segment.AppendNative(nil, []*queentype.Message{{Value: make([]byte, 2*decodeBytesMin)}}, now, 1<<20)
	seg, err := segment.New(0, 0, 0, now, segment.Header{Runs: []segment.IDRun{{Base: segment.NewIDBase(now)}}, Entries: entries}, data)
	if err != nil {
		t.Fatal(err)
	}
	budget := NewDecodeBudget(0)
	for _, want := range []int{1, 0} {
		got, cut, err := DecodeMessages(&catalog.Partition{}, []*segment.Segment{seg}, 0, 0, budget)
		if len(got) != want || cut != (want == 0) || err != nil {
			t.Errorf("%d messages, cut %t, error %v; want %d", len(got), cut, err, want)
		}
	}
}
