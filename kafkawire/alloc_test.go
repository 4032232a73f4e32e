// Under the race detector, sync.Pool drops items at random.

//go:build !race

package kafkawire

import (
	"bytes"
	"context"
	"runtime"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/frame"
	"queenmq/queen/queentype"
)

// The allowed allocation per byte of records, in either direction. One copy would be 1.
const allocatedPerByteMax = 0.5

// bytesAllocated returns the average allocation of f. It measures the whole process, so its
// callers are not parallel.
func bytesAllocated(runs int, f func()) float64 {
	f() // pools are empty the first time
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range runs {
		f()
	}
	runtime.ReadMemStats(&after)
	return float64(after.TotalAlloc-before.TotalAlloc) / float64(runs)
}

// onConn returns a connection without its loops. It reads prepared requests and discards
// responses.
func onConn(t testing.TB, e Engine) (c *conn, read *bytes.Reader) {
	s, err := New(t.Context(), Config{Engine: e})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Shutdown(t.Context()) })
	read = bytes.NewReader(nil)
	return newConn(s, readerConn{read}, "test", &Listener{}), read
}

// discardEngine is an engine that discards appends and responds immediately.
type discardEngine struct{ *fake }

func (f discardEngine) Append(_ context.Context, items []queentype.AppendItem) []*queentype.Pending {
	out := make([]*queentype.Pending, len(items))
	for i := range out {
		out[i] = queentype.CompletedPending(queentype.Appended{}, nil)
	}
	return out
}

// exchange serves one request as the loops do.
func exchange(t testing.TB, c *conn) {
	req, err := c.readRequest()
	if err != nil {
		t.Fatal(err)
	}
	r := &queuedRequest{req: req}
	if req.api.start != nil {
		r.wait = c.start(req)
	} else {
		c.serial.Add(1)
	}
	c.open.Add(1)
	if err := c.respond(r); err != nil {
		t.Fatal(err)
	}
}

func TestProduceAllocatesLessThanItsRecords(t *testing.T) {
	c, in := onConn(t, discardEngine{newFake()})
	for _, size := range []int{2 * frame.FirstChunkBytes, 1 << 20, 10 << 20} {
		req := produceRequest(9, -1, "t", batch(nil, record{value: strings.Repeat("x", size)}))
		buf := kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)
		n := bytesAllocated(32, func() {
			in.Reset(buf)
			exchange(t, c)
		})
		if perByte := n / float64(size); perByte > allocatedPerByteMax {
			t.Errorf("Produce of %d bytes allocates %.2f bytes for each", size, perByte)
		}
	}
}

func TestSmallProduceAllocatesLittle(t *testing.T) {
	c, in := onConn(t, discardEngine{newFake()})
	buf := kmsg.NewRequestFormatter().AppendRequest(nil, produceRequest(9, -1, "t", batch(nil, record{value: "x"})), 1)
	n := testing.AllocsPerRun(100, func() {
		in.Reset(buf)
		exchange(t, c)
	})
	if n > 40 {
		t.Errorf("a Produce of one record makes %v allocations", n)
	}
}

// engineWithBatch is an engine whose topic t has one batch with a record of that size.
func engineWithBatch(t testing.TB, size int) *fake {
	f := newFake()
	f.topic("t", 1)
	if _, err := f.Append(t.Context(), []queentype.AppendItem{{
		Partition: partitionRef("t", [16]byte{}, 0), Batch: batch(nil, record{value: strings.Repeat("x", size)}),
	}})[0].Result(t.Context()); err != nil {
		t.Fatal(err)
	}
	return f
}

func TestFetchAllocatesLessThanItsRecords(t *testing.T) {
	const size = 900 << 10
	c, in := onConn(t, engineWithBatch(t, size))
	buf := kmsg.NewRequestFormatter().AppendRequest(nil, fetchRequest(11, "t", 0, 0), 1)
	n := bytesAllocated(32, func() {
		in.Reset(buf)
		exchange(t, c)
	})
	if perByte := n / size; perByte > allocatedPerByteMax {
		t.Errorf("Fetch allocates %.2f bytes for each it sends", perByte)
	}
}

func TestFetchCopiesSmallBatchesOnce(t *testing.T) {
	const batches, size = 1000, 900
	f := engineWithBatch(t, size)
	item := queentype.AppendItem{Partition: partitionRef("t", [16]byte{}, 0)}
	for range batches - 1 {
		item.Batch = batch(nil, record{value: strings.Repeat("x", size)})
		f.Append(t.Context(), []queentype.AppendItem{item})
	}
	c, in := onConn(t, f)
	buf := kmsg.NewRequestFormatter().AppendRequest(nil, fetchRequest(11, "t", 0, 0), 1)
	n := bytesAllocated(8, func() {
		in.Reset(buf)
		exchange(t, c)
	})
	if perByte := n / (batches * size); perByte > 1+allocatedPerByteMax {
		t.Errorf("Fetch allocates %.2f bytes for each it sends", perByte)
	}
}
