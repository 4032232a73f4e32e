//go:build long

package write_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"queenmq/queen"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestTopicsStoreBatchesInTheirOwnCodec(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	for codec, name := range record.CodecNames {
		if codec == 0 {
			name = "uncompressed"
		}
		o := queentype.TopicOptions()
		o.Compression = name
		o.Configs = map[string]string{"compression.gzip.level": "1", "compression.zstd.level": "-5", "compression.lz4.level": "17"}
		if _, err := e.CreateQueue(t.Context(), queentype.NewQueue{Name: name, Partitions: 1, Options: o}); err != nil {
			t.Fatal(err)
		}
		var want []string
		for i, from := range logtest.AllCodecs {
			enginetest.AppendBatch(t, e, enginetest.At(name, 0), enginetest.PairsBatch(t, min(from, logtest.CodecZstd), enginetest.KeyValue("a", strings.Repeat("xyz", 30_000)), enginetest.KeyValue("b", "")))
			want = append(want, fmt.Sprintf("%d a=%s", 2*i, strings.Repeat("xyz", 30_000)), fmt.Sprintf("%d b=", 2*i+1))
		}
		enginetest.WantContents(t, e, name, want...)
		a, err := e.Read(t.Context(), queentype.ReadRequest{Items: []queentype.ReadItem{{Partition: enginetest.At(name, 0), CurrentEpoch: -1, LastFetchedEpoch: -1, MaxBytes: 1 << 20}}, MaxBytes: 1 << 20})
		if err != nil || len(a[0].Batches) != len(logtest.AllCodecs) {
			t.Fatalf("%d batches, %v", len(a[0].Batches), err)
		}
		for _, b := range a[0].Batches {
			if info, err := record.CheckBatch(slices.Clone(b), record.BatchLimits{BatchBytesMax: 1 << 20, DecompressedBytesMax: 1 << 20}); err != nil || info.Codec != int8(codec) {
				t.Errorf("%s: codec %d, %v", name, info.Codec, err)
			}
		}
	}
	// The decompressed size has its own limit.
	o := queentype.TopicOptions()
	o.Configs = map[string]string{"max.decompressed.message.bytes": "10000"}
	if _, err := e.CreateQueue(t.Context(), queentype.NewQueue{Name: "flat", Partitions: 1, Options: o}); err != nil {
		t.Fatal(err)
	}
	for size, want := range map[int]error{9_000: nil, 11_000: queentype.ErrTooLarge} {
		batch := enginetest.PairsBatch(t, logtest.CodecGzip, enginetest.KeyValue("a", strings.Repeat("x", size)))
		if _, err := e.Append(t.Context(), []queentype.AppendItem{{Partition: enginetest.At("flat", 0), Batch: batch}})[0].Result(t.Context()); !errors.Is(err, want) {
			t.Errorf("%d bytes where 10,000 are allowed after decompression: %v, want %v", size, err, want)
		}
	}
	// The limit also applies to the recompressed batch.
	o = queentype.TopicOptions()
	o.Compression, o.MaxMessageBytes = "uncompressed", 10_000
	if _, err := e.CreateQueue(t.Context(), queentype.NewQueue{Name: "small", Partitions: 1, Options: o}); err != nil {
		t.Fatal(err)
	}
	batch := enginetest.PairsBatch(t, logtest.CodecZstd, enginetest.KeyValue("a", strings.Repeat("x", 20_000)))
	if _, err := e.Append(t.Context(), []queentype.AppendItem{{Partition: enginetest.At("small", 0), Batch: batch}})[0].Result(t.Context()); !errors.Is(err, queentype.ErrTooLarge) {
		t.Errorf("20,000 bytes where 10,000 are allowed: %v, want ErrTooLarge", err)
	}
	if n := e.Writer.BudgetUsed(); n != 0 {
		t.Errorf("%d bytes of the budget leaked", n)
	}
}

// A batch that grows when recompressed counts against the memory budget at its larger
// size.
func TestRecompressedBatchesCountAsTheyAreStored(t *testing.T) {
	t.Parallel()
	const size = 300 << 10
	e := enginetest.Open(t, storetest.Isolated(t), func(c *queen.Config) { c.PendingBytesMax = 2 << 20 })
	o := queentype.TopicOptions()
	o.Compression = "uncompressed"
	if _, err := e.CreateQueue(t.Context(), queentype.NewQueue{Name: "t", Partitions: 1, Options: o}); err != nil {
		t.Fatal(err)
	}
	p, err := e.Catalog.Partition(t.Context(), enginetest.At("t", 0))
	if err != nil {
		t.Fatal(err)
	}
	release, err := e.Writer.AcquireBarriers(t.Context(), []*catalog.Partition{p}) // nothing is stored meanwhile
	if err != nil {
		t.Fatal(err)
	}
	gone, hangUp := context.WithCancel(t.Context())
	hangUp()
	var pending []*queentype.Pending
	for range 100 {
		item := queentype.AppendItem{Partition: enginetest.At("t", 0), Batch: enginetest.PairsBatch(t, logtest.CodecGzip, enginetest.KeyValue("a", strings.Repeat("x", size)))}
		one := e.Append(gone, []queentype.AppendItem{item})[0]
		select {
		case <-one.Done():
			if _, err := one.Result(t.Context()); !errors.Is(err, queentype.ErrOverloaded) {
				t.Fatalf("batch %d: %v", len(pending), err)
			}
		default:
			pending = append(pending, one)
		}
	}
	if n := len(pending); n == 0 || n*size > 2<<20 || e.Writer.BudgetUsed() < n*size {
		t.Errorf("%d batches of %d bytes were accepted with a budget of %d; %d bytes are counted", n, size, 2<<20, e.Writer.BudgetUsed())
	}
	release()
	for _, one := range pending {
		if _, err := one.Result(t.Context()); err != nil {
			t.Error(err)
		}
	}
	if n := e.Writer.BudgetUsed(); n != 0 {
		t.Errorf("%d bytes of the budget leaked", n)
	}
}
