package writer

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// The log cache keeps a segment's buffer, so the buffer must fit tightly.
func TestSegmentBufferFitsTightly(t *testing.T) {
	t.Parallel()
	q := &catalog.Queue{}
	q.Desc.Store(&queentype.Queue{Options: queentype.QueueOptions{MaxMessageBytes: 1 << 20}})
	if err := q.Grow([]store.PartitionRow{{ID: 1}}); err != nil {
		t.Fatal(err)
	}
	w := &Writer{cfg: DefaultConfig(), wake: make(chan struct{}, 1)}
	native := func(n, size int) *entry {
		e := &entry{}
		pu := &pushCall{done: make(chan struct{})}
		pu.open.Store(int64(n))
		for range n {
			m := &queentype.Message{Value: make([]byte, size), Key: []byte("key")}
			it := newPushItem(m, record.NativeSize(m), &queentype.Pushed{}, pu)
			e.items = append(e.items, &it)
		}
		return e
	}
	kafka := func() *entry {
		b := logtest.EncodeBatch(t, logtest.CodecNone, []kmsg.Record{{Value: []byte("x")}}, func(b *kmsg.RecordBatch) { b.ProducerID = -1 })
		info, err := record.ParseHeader(b)
		if err != nil {
			t.Fatal(err)
		}
		result := queentype.NewPending()
		return &entry{batch: b, info: info, pending: result}
	}
	for what, entries := range map[string][]*entry{
		"one small message":        {native(1, 10)},
		"a hundred in one push":    {native(100, 256)},
		"a hundred pushes":         repeatEntry(100, func() *entry { return native(1, 10) }),
		"small batches of clients": repeatEntry(100, kafka),
		"alternating":              {native(3, 10), kafka(), native(1, 10), native(1, 10), kafka(), native(2, 300)},
	} {
		p := catalog.NewPartition(q, store.PartitionRow{ID: 1})
		for _, e := range entries {
			w.enqueue(p, e)
		}
		f := &flush{p: p, seg: stateOf(p).pending[0]}
		w.prepare(t.Context(), f)
		if f.state != needsSending {
			t.Fatalf("%s: nothing to store", what)
		}
		if n, capacity := len(f.data), cap(f.data); capacity > n+n/16+varintGrowthMax*(len(f.natives)+1) {
			t.Errorf("%s: %d bytes of memory for %d", what, capacity, n)
		}
		if n, capacity := len(f.data), f.seg.encodedSizeMax(); capacity < n {
			t.Errorf("%s: %d bytes expected, %d written: they were copied", what, capacity, n)
		}
		counted := *f.seg
		counted.bytes = 0
		if counted.encodedSizeMax() != f.seg.encodedSizeMax() {
			t.Errorf("%s: %d bytes expected without a running total, %d with it", what, counted.encodedSizeMax(), f.seg.encodedSizeMax())
		}
	}
}

func repeatEntry(n int, one func() *entry) (es []*entry) {
	for range n {
		es = append(es, one())
	}
	return es
}
