//go:build long

package storage_test

import (
	"fmt"
	"testing"
	"time"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestReadWaitsForLocalAndRemoteWrites(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	reader := enginetest.Open(t, db)
	enginetest.CreateTopic(t, reader, "t", 1)
	for name, writer := range map[string]*enginetest.Broker{"here": reader, "elsewhere": enginetest.Open(t, storetest.Open(t, db))} {
		got := make(chan queentype.ReadAnswer, 1)
		begin := reader.CatalogEnd(t, "t")
		go func() {
			a, err := reader.Read(t.Context(), queentype.ReadRequest{
				Items:    []queentype.ReadItem{{Partition: enginetest.At("t", 0), Offset: begin, MaxBytes: 1 << 20, CurrentEpoch: -1, LastFetchedEpoch: -1}},
				MinBytes: 1, MaxBytes: 1 << 20, MaxWait: time.Minute,
			})
			if err != nil {
				t.Error(err)
			}
			got <- a[0]
		}()
		reader.UntilWaiting(t)
		enginetest.AppendBatch(t, writer, enginetest.At("t", 0), enginetest.KafkaBatch(t, 1))
		if a := <-got; len(a.Batches) != 1 {
			t.Fatalf("written %s: %d batches, %v; want 1", name, len(a.Batches), a.Err)
		}
	}
}

// Whole batches rarely add up to a limit exactly.
func TestBacklogSatisfiesMinBytes(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e, other := enginetest.Open(t, db), enginetest.Open(t, storetest.Open(t, db))
	enginetest.CreateTopic(t, e, "t", 2)
	batch := enginetest.KafkaBatch(t, 10)
	size := len(batch)
	// The cache of e ends after the first batch, and that of other starts there.
	for _, writer := range []*enginetest.Broker{e, other, other, other, other} {
		enginetest.AppendBatch(t, writer, enginetest.At("t", 0), batch)
	}
	e.CatalogEnd(t, "t")
	limit := 5 * size / 2
	for name, c := range map[string]struct {
		partitions                       int
		minBytes, partitionMax, maxBytes int
		waits                            bool
	}{
		"the partition's limit":            {2, limit, limit, 1 << 20, false},
		"the response's limit":             {2, limit, 1 << 20, limit, false},
		"no partition can add a batch":     {1, 1 << 20, limit, 1 << 20, false},
		"another partition can add enough": {2, 2 * limit, limit, 1 << 20, true},
	} {
		wait := time.Hour
		if c.waits {
			wait = 100 * time.Millisecond
		}
		for _, from := range []struct {
			broker *enginetest.Broker
			offset int64
		}{{e, 0}, {e, 10}, {other, 10}} {
			ctx, cancel := enginetest.ContextWithTimeout()
			read := queentype.ReadRequest{MinBytes: c.minBytes, MaxBytes: c.maxBytes, MaxWait: wait}
			fetch := queentype.FetchRequest{MinBytes: c.minBytes, MaxBytes: c.maxBytes, MaxWait: wait}
			for n, offset := range []int64{from.offset, 0}[:c.partitions] {
				read.Items = append(read.Items, queentype.ReadItem{
					Partition: enginetest.At("t", int32(n)), Offset: offset, MaxBytes: c.partitionMax, CurrentEpoch: -1, LastFetchedEpoch: -1,
				})
				fetch.Items = append(fetch.Items, queentype.FetchItem{Queue: "t", Partition: fmt.Sprint(n), Offset: offset, MaxBytes: c.partitionMax})
			}
			began := time.Now()
			if got, err := from.broker.Read(ctx, read); err != nil || len(got[0].Batches) != 2 {
				t.Fatalf("%s: Read from %d: %+v, %v; want 2 batches", name, from.offset, got, err)
			}
			if took := time.Since(began); c.waits && took < wait {
				t.Errorf("%s: Read returned after %v, want a wait of %v", name, took, wait)
			}
			if got, err := from.broker.Fetch(ctx, fetch); err != nil || len(got[0].Messages) == 0 {
				t.Fatalf("%s: Fetch from %d: %+v, %v; want messages", name, from.offset, got, err)
			}
			cancel()
		}
	}
}

func TestAReadWithoutAWaiterSlotStillGetsRecords(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t), func(c *queen.Config) { c.WaitersMax = 1 })
	enginetest.CreateTopic(t, e, "t", 2)
	read := func(wait time.Duration) int {
		r := queentype.ReadRequest{MinBytes: 1, MaxBytes: 1 << 20, MaxWait: wait}
		for n := range int32(2) {
			r.Items = append(r.Items, queentype.ReadItem{Partition: enginetest.At("t", n), MaxBytes: 1 << 20, CurrentEpoch: -1, LastFetchedEpoch: -1})
		}
		a, err := e.Read(t.Context(), r)
		if err != nil {
			t.Error(err)
			return -1
		}
		return len(a[1].Batches)
	}
	got := make(chan int, 1)
	go func() { got <- read(time.Minute) }()
	if n := read(300 * time.Millisecond); n != 0 {
		t.Errorf("%d batches in an empty topic", n)
	}
	enginetest.AppendBatch(t, e, enginetest.At("t", 1), enginetest.KafkaBatch(t, 1))
	if n := <-got; n != 1 {
		t.Errorf("%d batches, want 1", n)
	}
}

func TestOffsetsByTime(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.CreateTopic(t, e, "t", 1)
	for _, ms := range []int64{2, 4, 6, 8} {
		data, _ := segment.AppendNative(nil, []*queentype.Message{{Value: []byte("x")}}, time.UnixMilli(ms), 1<<20)
		enginetest.AppendBatch(t, e, enginetest.At("t", 0), data)
	}
	for _, q := range [][3]int64{
		{0, 0, 2},
		{1, 0, 2},
		{2, 0, 2},
		{3, 1, 4},
		{4, 1, 4},
		{5, 2, 6},
		{7, 3, 8},
		{8, 3, 8},
		{9, -1, -1},
		{queentype.AtEnd, 4, -1},
		{queentype.AtStart, 0, -1},
		{queentype.AtMaxTimestamp, 3, 8},
	} {
		a, err := e.Offsets(t.Context(), []queentype.OffsetQuery{{Partition: enginetest.At("t", 0), Timestamp: q[0], CurrentEpoch: -1}})
		if err != nil || a[0].Err != nil || a[0].Offset != q[1] || a[0].Timestamp != q[2] {
			t.Fatalf("time %d: %+v, %v; want offset %d, timestamp %d", q[0], a[0], err, q[1], q[2])
		}
	}
	ends, err := e.EpochEnds(t.Context(), []queentype.EpochQuery{
		{Partition: enginetest.At("t", 0), CurrentEpoch: -1, Epoch: e.Cluster().Epoch},
		{Partition: enginetest.At("t", 0), CurrentEpoch: -1, Epoch: e.Cluster().Epoch + 1},
	})
	if err != nil || ends[0].End != (queentype.EpochEnd{Epoch: e.Cluster().Epoch, EndOffset: 4}) || ends[1].End != (queentype.EpochEnd{Epoch: -1, EndOffset: -1}) {
		t.Fatalf("%+v, %v; want the current epoch to end at 4 and the next unknown", ends, err)
	}
}

func TestLogStartHasNoNewerEpochThanItsRecords(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	ref := enginetest.At("t", 0)
	startEpoch := func(e *enginetest.Broker) int32 {
		t.Helper()
		a, err := e.Offsets(t.Context(), []queentype.OffsetQuery{{Partition: ref, Timestamp: queentype.AtStart, CurrentEpoch: -1}})
		if err != nil || a[0].Err != nil {
			t.Fatal(err, a)
		}
		return a[0].Epoch
	}
	before := enginetest.Open(t, db)
	written := before.Cluster().Epoch
	enginetest.CreateTopic(t, before, "t", 1)
	if got := startEpoch(before); got != written {
		t.Errorf("the empty log starts in epoch %d, want %d", got, written)
	}
	enginetest.AppendBatch(t, before, ref, enginetest.KafkaBatch(t, 1))
	if _, err := storetest.Pool(t, db).Exec(t.Context(), `UPDATE cluster SET epoch = epoch + 1`); err != nil {
		t.Fatal(err)
	}
	after := enginetest.Open(t, storetest.Open(t, db))
	enginetest.AppendBatch(t, after, ref, enginetest.KafkaBatch(t, 1))
	if got := startEpoch(after); got > written {
		t.Errorf("the log starts in epoch %d, but its first record has epoch %d", got, written)
	}
}

func TestEpochEndsOfManyPartitionsShareAQuery(t *testing.T) {
	t.Parallel()
	proxy, db := enginetest.OpenThroughProxy(t)
	e := enginetest.Open(t, db)
	const partitions = 200
	enginetest.CreateTopic(t, e, "t", partitions)
	enginetest.PushTo(t, e, "t", "7", 2)
	var qs []queentype.EpochQuery
	for n := range int32(partitions) {
		qs = append(qs, queentype.EpochQuery{Partition: enginetest.At("t", n), Epoch: n % 2, CurrentEpoch: -1})
	}
	messages := proxy.Watch("")
	got, err := e.EpochEnds(t.Context(), qs)
	if err != nil || got[7].End != (queentype.EpochEnd{Epoch: 1, EndOffset: 2}) || got[8].End != (queentype.EpochEnd{}) {
		t.Fatalf("%+v, %v", got, err)
	}
	if n := messages(); n >= partitions {
		t.Errorf("%d messages to PostgreSQL for %d partitions", n, partitions)
	}
}
