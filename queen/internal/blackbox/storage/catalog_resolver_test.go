//go:build long

package storage_test

import (
	"errors"
	"fmt"
	"testing"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

// Unknown queues and partitions cost few queries, and each item gets its own result.
func TestResolverBatchesMisses(t *testing.T) {
	t.Parallel()
	l, db := enginetest.OpenThroughProxy(t)
	e := enginetest.Open(t, db)
	enginetest.CreateTopic(t, e, "t", 2)
	enginetest.AppendBatch(t, e, enginetest.At("t", 1), enginetest.KafkaBatch(t, 3))
	const n = catalog.LookupBatchSize + 100
	var items []queentype.ReadItem
	ask := func(p queentype.PartitionRef) {
		items = append(items, queentype.ReadItem{Partition: p, MaxBytes: 1 << 20, CurrentEpoch: -1, LastFetchedEpoch: -1})
	}
	for i := range n {
		ask(enginetest.At(fmt.Sprint("nobody-", i), 0))
		ask(enginetest.At(fmt.Sprint("nobody-", i), 1))
		ask(enginetest.At("t", int32(2+i)))
	}
	ask(enginetest.At("t", -1))
	ask(enginetest.At("t", 1))
	names := l.Watch("nobody-")
	q, err := e.Catalog.Queue(t.Context(), queentype.QueueRef{Name: "t"})
	if err != nil {
		t.Fatal(err)
	}
	topics := l.Watch(string(q.Topic[:]))
	results, err := e.Read(t.Context(), queentype.ReadRequest{Items: items, MaxBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	for i, a := range results {
		switch ref := items[i].Partition; {
		case ref.Queue.Name != "t":
			if !errors.Is(a.Err, queentype.ErrUnknownQueue) {
				t.Fatalf("%v: %v, want an unknown queue", ref, a.Err)
			}
		case ref.Number != 1:
			if !errors.Is(a.Err, queentype.ErrUnknownPartition) {
				t.Fatalf("%v: %v, want an unknown partition", ref, a.Err)
			}
		case a.Err != nil || len(a.Batches) != 1:
			t.Errorf("%v: %d batches, %v, want the one it has", ref, len(a.Batches), a.Err)
		}
	}
	if names() == 0 || names() > 10 || topics() == 0 || topics() > 10 {
		t.Errorf("%d and %d database messages for unknown queues and partitions", names(), topics())
	}
	enginetest.CreateTopic(t, e, "nobody-7", 1) // misses are not cached
	if a, err := e.Read(t.Context(), queentype.ReadRequest{Items: items[:1], MaxBytes: 1}); err != nil || !errors.Is(a[0].Err, queentype.ErrUnknownQueue) {
		t.Errorf("%+v, %v", a, err)
	}
	if a, err := e.Read(t.Context(), queentype.ReadRequest{Items: items[3*7 : 3*7+1], MaxBytes: 1}); err != nil || a[0].Err != nil {
		t.Errorf("%+v, %v, want the newly created queue", a, err)
	}
}
