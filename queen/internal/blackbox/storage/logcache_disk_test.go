//go:build long

package storage_test

import (
	"bytes"
	"path/filepath"
	"testing"
	"time"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// A lagging consumer gets the same data from the disk tier as from PostgreSQL.
func TestLaggingReadsAreServedFromDisk(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	dir := t.TempDir()
	e := enginetest.Open(t, db, func(c *queen.Config) { c.TailBytesMax, c.SpillDir = 1, dir })
	plain := enginetest.Open(t, db, func(c *queen.Config) { c.TailBytesMax = 1 })
	enginetest.CreateTopic(t, e, "t", 1)
	const n = 20
	for i := range n {
		value := bytes.Repeat([]byte{byte(i)}, reader.SpillBytesMin)
		batch, _ := segment.AppendNative(nil, []*queentype.Message{{Value: value}}, time.Now(), 1<<20)
		enginetest.AppendBatch(t, e, enginetest.At("t", 0), batch)
	}
	read := func(e *enginetest.Broker, from int64) queentype.ReadAnswer {
		t.Helper()
		results, err := e.Read(t.Context(), queentype.ReadRequest{
			Items:    []queentype.ReadItem{{Partition: enginetest.At("t", 0), Offset: from, MaxBytes: 1 << 20, CurrentEpoch: -1, LastFetchedEpoch: -1}},
			MaxBytes: 1 << 20,
		})
		if err != nil {
			t.Fatal(err)
		}
		return results[0]
	}
	for s := e.LogCache.Disk; ; { // until all has been written
		got := s.SegmentCount(firstPartitionID(t, e))
		if got == n {
			break
		}
		if t.Context().Err() != nil {
			t.Fatalf("%d of %d segments are kept", got, n)
		}
	}
	if err := e.Brokers.Round(t.Context()); err != nil { // discover the second broker
		t.Fatal(err)
	}
	read(e, 0) // the first read then queries the log start
	before := e.StoreReads(t)
	for from := range int64(n) {
		got, want := read(e, from), read(plain, from)
		if got.Err != nil || !bytes.Equal(bytes.Join(got.Batches, nil), bytes.Join(want.Batches, nil)) || got.HighWatermark != want.HighWatermark || got.LogStart != want.LogStart {
			t.Fatalf("offset %d: %d batches up to %d, want %d up to %d; %v", from, len(got.Batches), got.HighWatermark, len(want.Batches), want.HighWatermark, got.Err)
		}
		got.Release()
	}
	if after := e.StoreReads(t); after != before {
		t.Errorf("the database was queried %v times", after-before)
	}
	fetched, err := e.Fetch(t.Context(), queentype.FetchRequest{Items: []queentype.FetchItem{{Queue: "t", Partition: "0", Offset: 3, MaxBytes: 1}}, MaxBytes: 1})
	if err != nil || len(fetched[0].Messages) != 1 || fetched[0].Messages[0].Offset != 3 || fetched[0].Messages[0].Value[0] != 3 {
		t.Errorf("Fetch returned %+v, %v", fetched, err)
	}
	if left, err := filepath.Glob(filepath.Join(dir, "*")); err != nil || len(left) != 0 {
		t.Errorf("files not unlinked: %v, %v", left, err)
	}

	// Deleted records leave both tiers.
	if got := e.Truncate(t.Context(), []queentype.Truncation{{Partition: enginetest.At("t", 0), Before: 5}})[0]; got.Err != nil {
		t.Fatal(got.Err)
	}
	if got := read(e, 4); got.Err == nil {
		t.Error("a deleted record is still read")
	}
	if got := read(e, 5); got.Err != nil || len(got.Batches) != n-5 {
		t.Errorf("records after the deleted range: %d, %v", len(got.Batches), got.Err)
	}
}

// firstPartitionID returns the id of partition 0 of topic t.
func firstPartitionID(t *testing.T, e *enginetest.Broker) int64 {
	t.Helper()
	p, err := e.Catalog.Partition(t.Context(), enginetest.At("t", 0))
	if err != nil {
		t.Fatal(err)
	}
	return p.ID
}
