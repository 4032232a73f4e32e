//go:build long

package storage_test

import (
	"encoding/binary"
	"errors"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// Sizes exclude records removed by retention, deletion or compaction.
func TestSizesExcludeDeletedRecords(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db)
	enginetest.CompactedTopic(t, e, "t", func(o *queentype.QueueOptions) { o.CleanupDelete = true })
	size := func() int64 {
		t.Helper()
		a, err := e.Sizes(t.Context(), []queentype.PartitionRef{enginetest.At("absent", 0), enginetest.At("t", 0), enginetest.At("t", 1)})
		if err != nil || !errors.Is(a[0].Err, queentype.ErrUnknownQueue) || a[1].Err != nil || !errors.Is(a[2].Err, queentype.ErrUnknownPartition) {
			t.Fatalf("%+v, %v", a, err)
		}
		return a[1].Size
	}
	check := func(when string) {
		t.Helper()
		if want := enginetest.Query[int64](t, db, `SELECT COALESCE(sum(octet_length(data)), 0) FROM log_segments s JOIN log_partitions p ON p.id = s.partition_id WHERE s.end_offset >= p.start_offset`); size() != want {
			t.Errorf("%s: %d bytes, want %d", when, size(), want)
		}
	}
	check("empty")
	for i := range 6 {
		enginetest.AppendPairs(t, e, "t", enginetest.KeyValue("a", "1"), enginetest.KeyValue(string(rune('b'+i)), "1"))
	}
	check("written")
	enginetest.CompactNow(t, e)
	check("compacted")
	enginetest.AppendPairs(t, e, "t", enginetest.KeyValue("a", "2"), enginetest.KeyValue("z", "1"))
	check("written on")
	if r := e.Truncate(t.Context(), []queentype.Truncation{{Partition: enginetest.At("t", 0), Before: 4}})[0]; r.Err != nil {
		t.Fatal(r.Err)
	}
	check("cut")
	if err := e.Retention.RetainOnce(t.Context()); err != nil {
		t.Fatal(err)
	}
	check("purged")
	if size() == 0 {
		t.Error("nothing is left to measure")
	}
}

func TestProducersAreListed(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db)
	enginetest.CreateTopic(t, e, "t", 1)
	start := time.Now().Add(-time.Minute)
	for producer := range int64(2) {
		for seq := range int32(7) {
			b := enginetest.KafkaBatch(t, 1)
			binary.BigEndian.PutUint64(b[record.BatchAtProducerID:], uint64(100+producer))
			binary.BigEndian.PutUint16(b[record.BatchAtProducerEpoch:], 3)
			binary.BigEndian.PutUint32(b[record.BatchAtBaseSequence:], uint32(seq))
			enginetest.AppendBatch(t, e, enginetest.At("t", 0), logtest.Seal(b))
		}
	}
	got, err := e.Producers(t.Context(), enginetest.At("t", 0))
	if err != nil || len(got) != 2 {
		t.Fatalf("%+v, %v; want two", got, err)
	}
	for i, p := range got {
		if p.ID != int64(100+i) || p.Epoch != 3 || p.LastSequence != 6 || p.LastWrite.Before(start) {
			t.Errorf("%+v", p)
		}
	}
	if _, err := storetest.Pool(t, db).Exec(t.Context(), `UPDATE producers SET updated_at = updated_at - interval '25 h' WHERE producer_id = 100`); err != nil {
		t.Fatal(err)
	}
	got, err = e.Producers(t.Context(), enginetest.At("t", 0))
	if err != nil || len(got) != 1 || got[0].ID != 101 {
		t.Errorf("%+v, %v; want the one that wrote today", got, err)
	}
	if _, err := e.Producers(t.Context(), enginetest.At("t", 1)); !errors.Is(err, queentype.ErrUnknownPartition) {
		t.Errorf("%v, want ErrUnknownPartition", err)
	}
}
