package writer

import (
	"testing"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
)

// The first write uses the end offset loaded with the partition list, which saves a query
// per partition. Readers must not use that offset, because it may be stale.
func TestFirstWriteNeedsNoWatermarkQuery(t *testing.T) {
	t.Parallel()
	q := &catalog.Queue{}
	q.Desc.Store(&queentype.Queue{Options: queentype.QueueOptions{MaxMessageBytes: 1 << 20}})
	if err := q.Grow([]store.PartitionRow{{ID: 5, Incarnation: 3, LogStart: 2, NextOffset: 7}}); err != nil {
		t.Fatal(err)
	}
	p := q.Partition(0)
	w := &Writer{cfg: DefaultConfig()} // without a database
	pu := &pushCall{done: make(chan struct{})}
	f := &flush{p: p, seg: &openSegment{entries: []*entry{{items: []*pushItem{{msg: &queentype.Message{Value: []byte("x")}, out: &queentype.Pushed{}, push: pu}}}}}}
	w.prepare(t.Context(), f)
	if f.state != needsSending || f.call.Known != 7 || f.call.Epoch != 3 {
		t.Errorf("%+v, want a call above offset 7 of epoch 3", f.call)
	}
	if m := p.Watermarks(); m.Known {
		t.Errorf("%+v is known, but was read when the partition was loaded", m)
	}
	p.Observe(3, 2, 6, store.TxnMarks{})
	if p.Watermarks().Next != 6 || !p.Watermarks().Known {
		t.Errorf("%+v, want the newer watermarks", p.Watermarks())
	}
}

// DefaultConfig has the engine's default limits and no dependencies.
func DefaultConfig() Config {
	return Config{
		Flushers: 8, BundlePartitionsMax: 16, BundleBytesMax: 1 << 20, SegmentBytesMax: 1 << 20,
		DecompressedBytesMax: queentype.DecompressedBytesMax, ProbeAloneOffsets: 50_000,
		Retrier: &dbcall.Retrier{WriteTimeout: 10 * time.Second, CallTimeout: 8 * time.Second, Backoff: delay.Backoff{Min: 5 * time.Millisecond, Max: 500 * time.Millisecond}},
	}
}

// busyPartition returns a partition that is ready or being flushed, with segments waiting.
func busyPartition(pending ...*openSegment) *catalog.Partition {
	p := &catalog.Partition{}
	state := stateOf(p)
	state.busy, state.pending = true, pending
	return p
}
