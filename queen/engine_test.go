package queen_test

import (
	"errors"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestAppendAndReadBack(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db)
	enginetest.CreateTopic(t, e, "t", 3)
	for i := range 5 {
		if got := enginetest.AppendBatch(t, e, enginetest.At("t", 1), enginetest.KafkaBatch(t, 10)); got.BaseOffset != int64(10*i) {
			t.Fatalf("base offset %d, want %d", got.BaseOffset, 10*i)
		}
	}
	cold := enginetest.Open(t, storetest.Open(t, db))
	for name, reader := range map[string]*enginetest.Broker{"from the cache": e, "from the database": cold} {
		read := func(offset int64, maxBytes int) queentype.ReadAnswer {
			t.Helper()
			a, err := reader.Read(t.Context(), queentype.ReadRequest{
				Items:    []queentype.ReadItem{{Partition: enginetest.At("t", 1), Offset: offset, MaxBytes: maxBytes, CurrentEpoch: -1, LastFetchedEpoch: -1}},
				MaxBytes: 1 << 20,
			})
			if err != nil {
				t.Fatal(err)
			}
			return a[0]
		}
		a := read(0, 1<<20)
		if a.Err != nil || a.HighWatermark != 50 || a.LogStart != 0 || len(a.Batches) != 5 {
			t.Fatalf("%s: %d batches, %+v; want 5 and 0 to 50", name, len(a.Batches), a.Err)
		}
		if got := record.LastOffset(a.Batches[4]); got != 49 {
			t.Fatalf("%s: last offset %d, want 49", name, got)
		}
		// A read returns one whole batch, even from an offset inside it or with too small a limit.
		a = read(25, 1)
		if len(a.Batches) != 1 || record.LastOffset(a.Batches[0]) != 29 {
			t.Fatalf("%s: %d batches from 25, want the one up to 29", name, len(a.Batches))
		}
		a = read(50, 1)
		if a.Err != nil || len(a.Batches) != 0 {
			t.Fatalf("%s: %v, %d batches at the end, want none", name, a.Err, len(a.Batches))
		}
		a = read(51, 1)
		if !errors.Is(a.Err, queentype.ErrOffsetOutOfRange) || a.HighWatermark != 50 {
			t.Fatalf("%s: %v past the end, want out of range", name, a.Err)
		}
	}
}

func TestDeletedAndRecreatedQueueStartsOver(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e, other := enginetest.Open(t, db), enginetest.Open(t, storetest.Open(t, db))
	enginetest.CreateTopic(t, e, "t", 1)
	enginetest.AppendBatch(t, e, enginetest.At("t", 0), enginetest.KafkaBatch(t, 3))
	enginetest.AppendBatch(t, other, enginetest.At("t", 0), enginetest.KafkaBatch(t, 3)) // other now caches the old queue
	old, err := e.DeleteQueue(t.Context(), queentype.QueueRef{Name: "t"})
	if err != nil {
		t.Fatal(err)
	}
	enginetest.CreateTopic(t, e, "t", 2)
	for _, eng := range []*enginetest.Broker{e, other} {
		res, err := eng.Append(t.Context(), []queentype.AppendItem{{Partition: queentype.PartitionRef{Queue: queentype.QueueRef{TopicID: old.TopicID}}, Batch: enginetest.KafkaBatch(t, 1)}})[0].Result(t.Context())
		if !errors.Is(err, queentype.ErrUnknownQueueID) {
			t.Fatalf("append by the old id: %+v, %v; want unknown queue id", res, err)
		}
	}
	if got := enginetest.AppendBatch(t, other, enginetest.At("t", 0), enginetest.KafkaBatch(t, 1)); got.BaseOffset != 0 {
		t.Fatalf("append by name: base offset %d, want 0 in the new queue", got.BaseOffset)
	}
}
