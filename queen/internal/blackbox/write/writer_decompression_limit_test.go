package write_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"testing"
	"time"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/internal/record"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// zipped is a batch with its records compressed by gzip.
func zipped(t *testing.T, batch []byte) []byte {
	t.Helper()
	b, err := record.BuildBatch(batch[:record.BatchHeaderLen], logtest.CodecGzip, record.LevelDefault, batch[record.BatchHeaderLen:])
	if err != nil {
		t.Fatal(err)
	}
	binary.BigEndian.PutUint32(b[record.BatchAtCRC:], crc32.Checksum(b[record.BatchAtAttributes:], record.Castagnoli))
	return b
}

// Compressed batches wait for a decompression slot, uncompressed batches do not, and
// errors leak no slot.
func TestCompressedBatchesWaitForASlot(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t), func(c *queen.Config) { c.UnpackMax = 1 })
	enginetest.CreateTopic(t, e, "t", 1)
	o := queentype.TopicOptions()
	o.Compression = "zstd"
	if _, err := e.CreateQueue(t.Context(), queentype.NewQueue{Name: "packed", Partitions: 1, Options: o}); err != nil {
		t.Fatal(err)
	}
	plain := enginetest.KafkaBatch(t, 10)
	compressed := zipped(t, plain)
	appended := func(ctx context.Context, batch []byte) error {
		item := queentype.AppendItem{Partition: enginetest.At("t", 0), Batch: bytes.Clone(batch)}
		_, err := e.Append(ctx, []queentype.AppendItem{item})[0].Result(t.Context())
		return err
	}
	enginetest.AppendBatch(t, e, enginetest.At("packed", 0), bytes.Clone(plain))
	broken := bytes.Clone(compressed)
	broken[len(broken)-1]++
	for range 3 {
		if err := appended(t.Context(), broken); !errors.Is(err, queentype.ErrCorruptBatch) {
			t.Fatalf("a broken batch: %v, want %v", err, queentype.ErrCorruptBatch)
		}
	}
	if err := appended(t.Context(), compressed); err != nil {
		t.Fatal(err)
	}

	if err := e.Writer.AcquireSlot(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := appended(t.Context(), plain); err != nil {
		t.Fatalf("a batch that is not compressed: %v", err)
	}
	gone, hangUp := context.WithCancel(t.Context())
	hangUp()
	if err := appended(gone, compressed); !errors.Is(err, queentype.ErrOverloaded) {
		t.Fatalf("a compressed batch without a slot: %v, want %v", err, queentype.ErrOverloaded)
	}
	item := queentype.AppendItem{Partition: enginetest.At("packed", 0), Batch: plain}
	if _, err := e.Append(gone, []queentype.AppendItem{item})[0].Result(t.Context()); !errors.Is(err, queentype.ErrOverloaded) {
		t.Fatalf("a batch that is to be compressed without a slot: %v, want %v", err, queentype.ErrOverloaded)
	}
	e.Writer.ReleaseSlot()
	if err := appended(t.Context(), compressed); err != nil {
		t.Fatal(err)
	}
}

// A fetch limits decompressed bytes, because small batches can hold large messages. A
// partition that is skipped is served by a later fetch.
func TestFetchLimitsDecompressedBytes(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t), func(c *queen.Config) { c.ReadBytesMax = 1 << 20 })
	enginetest.CreateTopic(t, e, "t", 2)
	large, _ := segment.AppendNative(nil, []*queentype.Message{{Value: make([]byte, 700<<10)}}, time.Now(), 1<<20)
	for partition := range int32(2) {
		for range 3 {
			enginetest.AppendBatch(t, e, enginetest.At("t", partition), zipped(t, large))
		}
	}
	offsets := [2]int64{}
	for i, want := range [][2]int{{2, 0}, {1, 1}, {0, 2}} {
		var r queentype.FetchRequest
		for p, offset := range offsets {
			r.Items = append(r.Items, queentype.FetchItem{Queue: "t", Partition: fmt.Sprint(p), Offset: offset, MaxBytes: 1 << 20})
		}
		r.MaxBytes = 1 << 20
		got, err := e.Fetch(t.Context(), r)
		if err != nil {
			t.Fatal(err)
		}
		for p, f := range got {
			if f.Err != nil || len(f.Messages) != want[p] {
				t.Fatalf("fetch %d, partition %d: %d messages, %v; want %d", i, p, len(f.Messages), f.Err, want[p])
			}
			for _, m := range f.Messages {
				if m.Offset != offsets[p] || len(m.Value) != 700<<10 {
					t.Fatalf("fetch %d, partition %d: offset %d of %d bytes, want offset %d", i, p, m.Offset, len(m.Value), offsets[p])
				}
				offsets[p]++
			}
		}
	}
}
