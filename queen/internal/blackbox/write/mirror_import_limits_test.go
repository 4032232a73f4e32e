//go:build long

package write_test

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// zeros returns a gzipped batch whose one record has size bytes. Its leader epoch is its offset.
func (m mirrored) zeros(offset int64, size int) []byte {
	return logtest.EncodeBatch(m.T, logtest.CodecGzip, []kmsg.Record{{Value: make([]byte, size)}}, func(b *kmsg.RecordBatch) {
		b.FirstOffset, b.PartitionLeaderEpoch = offset, int32(offset)
	})
}

func TestItemsShareAnImportsLimitOfDecompressedBytes(t *testing.T) {
	t.Parallel()
	m := openMirror(t, func(c *queen.Config) { c.DecompressedBytesMax = 1 << 20 })
	enginetest.CreateTopic(t, m.Broker, "u", 2)
	m.Must(m.BeginMirror(t.Context(), queentype.MirrorSpec{Topic: "u", Source: source, Partitions: 2}))
	from := func(first int64) queentype.ImportItem {
		var batches [][]byte
		for offset := first; offset < 20; offset++ {
			batches = append(batches, m.zeros(offset, 1_000_000))
		}
		it := item(first, 25, batches...)
		it.SourceEpoch, it.LogStart = 99, 2
		return it
	}
	large, small := from(0), item(0, 1, m.batch(0, 0))
	large.Partition, small.Partition = enginetest.At("u", 0), enginetest.At("u", 1)

	got, err := m.Import(t.Context(), []queentype.ImportItem{from(0), large, small})
	m.Must(err, got[0].Err, got[1].Err, got[2].Err)
	m.Want([]any{got[0].Status, got[0].MirrorPartition}, []any{store.ImportMoved, store.MirrorPartition{LogStart: 2, End: 5, SourceEpoch: 4}})
	m.Want([]any{got[1].Status, got[1].End}, []any{store.ImportMoved, 4})
	m.Want([]any{got[2].Status, got[2].End}, []any{store.ImportStored, 1})
	next := m.send(from(5))
	m.Want([]any{next.Status, next.MirrorPartition}, []any{store.ImportMoved, store.MirrorPartition{LogStart: 2, End: 14, SourceEpoch: 13}})
	m.store(from(14))
	m.Want(m.log(), store.MirrorPartition{LogStart: 2, End: 25, SourceEpoch: 99})
	m.Want(len(enginetest.FetchFrom(t, m.Broker, "t", "0", 19)), 1)
}

func TestRefusedBatchesCountTowardsTheLimitOfAnImport(t *testing.T) {
	t.Parallel()
	m := openMirror(t, func(c *queen.Config) { c.DecompressedBytesMax = 1 << 10 })
	enginetest.CreateTopic(t, m.Broker, "u", 10)
	m.Must(m.BeginMirror(t.Context(), queentype.MirrorSpec{Topic: "u", Source: source, Partitions: 10}))
	items := make([]queentype.ImportItem, 10)
	for i := range items {
		items[i] = item(0, 8, m.zeros(7, 2<<10))
		items[i].Partition, items[i].LogStart = enginetest.At("u", int32(i)), 7
	}
	got, err := m.Import(t.Context(), items)
	m.Must(err)
	m.is(got[7].Err, queentype.ErrTooLarge)
	// A mirror that had to continue below the source's log start would report missing records.
	m.Want([]any{got[8].Err, got[8].Status, got[8].LogStart, got[8].End}, []any{nil, store.ImportMoved, 7, 7})
}

func TestAnImportStopsAtItsLimitOfRows(t *testing.T) {
	t.Parallel()
	m := openMirror(t)
	const rows, gap = 5_003, 5_000
	batches := make([][]byte, rows)
	for i := range batches {
		batches[i] = m.batch(0, int64(i)*gap)
	}
	got := m.send(item(0, rows*gap, batches...))
	m.Must(got.Err)
	m.Want([]any{got.Status, got.End, m.Count("log_segments")}, []any{store.ImportMoved, 4_999*gap + 1, 5_000})
	m.store(item(got.End, rows*gap, batches[5_000:]...))
	m.Want(len(m.offsets()), rows)
}

// leavingClient is the context of a client that leaves when it has been asked a number of times.
type leavingClient struct {
	context.Context
	leave func()
	polls *int
}

func (c leavingClient) Err() error {
	*c.polls--
	if *c.polls == 0 {
		c.leave()
	}
	return c.Context.Err()
}

func TestAnImportEndsWhenItsClientLeaves(t *testing.T) {
	t.Parallel()
	m := openMirror(t)
	m.store(item(0, 0)) // loads the catalog
	batches := make([][]byte, 1000)
	for i := range batches {
		batches[i] = m.zeros(int64(i), 10)
	}
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	polls := 100
	_, err := m.Import(leavingClient{ctx, leave, &polls}, []queentype.ImportItem{item(0, 1000, batches...)})
	m.is(err, context.Canceled)
	m.Want([]any{polls > -10, m.log().End}, []any{true, 0})
}
