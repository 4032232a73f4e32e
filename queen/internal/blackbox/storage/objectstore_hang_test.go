//go:build long

package storage_test

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/testkit/logs"
	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/queentype"
	"queenmq/store/objects"
	"queenmq/store/storetest"
)

// hungPartition returns a broker with empty caches. Opening the object of partition 0 of "q"
// blocks until repair. Partition 1 has a message in another object.
func hungPartition(t *testing.T, local bool, change func(*queen.Config)) (f fixture, repair func()) {
	t.Helper()
	w := openTiered(t, local)
	enginetest.CreateTopic(t, w.Broker, "q", 2)
	enginetest.PushTo(t, w.Broker, "q", "0", 1)
	w.Objects.Retire()
	path := w.files()[0]
	enginetest.PushTo(t, w.Broker, "q", "1", 1)
	w.Must(w.Close(t.Context())) // a sole broker trusts its ready set instead of scanning
	saved := w.dir + "-saved"
	w.Must(os.Rename(path, saved), syscall.Mkfifo(path, 0o600))
	return openOn(t, storetest.Open(t, w.DB), w.dir, local, change), func() {
		fifo, err := os.OpenFile(path, os.O_RDWR, 0) // ends the blocked calls
		w.Must(err, os.Rename(saved, path), fifo.Close())
	}
}

func TestHungObjectDelaysNoOtherPartition(t *testing.T) {
	t.Parallel()
	for _, local := range []bool{true, false} {
		f, repair := hungPartition(t, local, func(c *queen.Config) { c.CallTimeout = time.Hour })
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		t.Cleanup(cancel)

		// The hung partition comes first and uses up the byte limit.
		fetched, err := f.Fetch(ctx, queentype.FetchRequest{MaxBytes: 1, Items: []queentype.FetchItem{
			{Queue: "q", Partition: "0", MaxBytes: 1}, {Queue: "q", Partition: "1", MaxBytes: 1},
		}})
		f.Must(err)
		f.Want([]any{fetched[0].Err, len(fetched[0].Messages), len(fetched[1].Messages)}, "[<nil> 0 1]")

		f.Must(f.AlterGroupConfigs(ctx, "share", queentype.GroupConfigChange{Set: map[string]string{"share.auto.offset.reset": "earliest"}}))
		shared, err := f.ShareFetch(ctx, queentype.ShareFetchRequest{
			Consumer: queentype.ShareConsumer{Group: "share", Member: "m"}, MaxRecords: 10, MaxBytes: 1 << 20,
			Partitions: []queentype.PartitionRef{enginetest.At("q", 0), enginetest.At("q", 1)},
		})
		f.Must(err)
		f.Want([]any{shared.Partitions[0].Err, shared.Partitions[1].Acquired}, "[<nil> [{0 0 1}]]")

		popAll := func(partition string) {
			for _, r := range []queentype.PopRequest{{Group: "one"}, {Group: "both", Partitions: 2}, {Group: "auto", Partitions: 2, AutoAck: true}, {Group: "unordered", Ordered: new(bool)}} {
				r.Queue, r.Batch, r.Wait = "q", 10, time.Hour
				got, err := f.Pop(ctx, r)
				for errors.Is(err, queentype.ErrObjectStore) && partition == "0" && ctx.Err() == nil {
					got, err = f.Pop(ctx, r)
				}
				f.Must(err)
				f.Want([]any{len(got), got[0].Partition, got[0].Messages[0].DeliveryCount}, []any{1, partition, 1})
			}
		}
		popAll("1")
		repair()
		popAll("0") // neither leased nor counted
	}
}

func TestPopDoesNotReportASkippedPartitionAsEmpty(t *testing.T) {
	t.Parallel()
	f, repair := hungPartition(t, true, func(*queen.Config) {})
	defer repair()
	for _, ordered := range []bool{true, false} {
		r := queentype.PopRequest{Queue: "q", Group: strconv.FormatBool(ordered), Ordered: &ordered, Partitions: 2, Batch: 10}
		f.Want(enginetest.PopBatch(t, f.Broker, r).Partition, "1")
		ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
		_, err := f.Pop(ctx, r)
		cancel()
		f.Want(err != nil, true) // it waited for partition 0
	}
}

func TestHungObjectFailsItsPartitionAndIsLogged(t *testing.T) {
	t.Parallel()
	var log logs.Buffer
	f, repair := hungPartition(t, true, func(c *queen.Config) {
		c.CallTimeout, c.Log = 3*time.Second, slog.New(slog.NewTextHandler(&log, nil))
	})
	defer repair()
	fetched, err := f.Fetch(t.Context(), queentype.FetchRequest{MaxBytes: 1, Items: []queentype.FetchItem{{Queue: "q", Partition: "0", MaxBytes: 1}}})
	f.Must(err)
	f.Want(errors.Is(fetched[0].Err, queentype.ErrUnavailable), true)
	f.Want(strings.Contains(log.String(), "the object store does not respond"), true)
}

func TestSlowObjectsAreDownloadedOnce(t *testing.T) {
	t.Parallel()
	const partitions, timeout = 32, 5 * time.Second
	w := openTiered(t, false)
	enginetest.CreateTopic(t, w.Broker, "q", partitions)
	var items []queentype.FetchItem
	for i := range partitions {
		items = append(items, queentype.FetchItem{Queue: "q", Partition: strconv.Itoa(i), MaxBytes: 1 << 20})
		enginetest.PushTo(t, w.Broker, "q", items[i].Partition, 1)
	}
	f := openOn(t, storetest.Open(t, w.DB), w.dir, false, func(c *queen.Config) { c.CallTimeout = timeout })
	var downloads atomic.Int64
	f.onRead.Store(new(hook(func(ctx context.Context) error {
		downloads.Add(1)
		for range 35 { // a link on which each download outlasts the timeout
			<-time.After(timeout / 30)
			objects.Progress(ctx)
		}
		return ctx.Err()
	})))
	for len(items) > 0 {
		fetched, err := f.Fetch(t.Context(), queentype.FetchRequest{Items: items, MaxBytes: 1 << 20})
		f.Must(err)
		for i, got := range slices.Backward(fetched) {
			f.Must(got.Err)
			if len(got.Messages) > 0 {
				items = slices.Delete(items, i, i+1)
			}
		}
	}
	f.Want(downloads.Load(), w.Count("log_segments WHERE get_byte(header, 0) = 3"))
}

// With more, a few dozen lookups in a slow store leave no memory for any fetch. With less, a query returns
// only one segment, and the partitions are read one after another.
func TestTimeLookupReservesTheMemoryOfItsSegment(t *testing.T) {
	t.Parallel()
	type batch struct{ records, size, age int64 }
	cases := map[string]struct {
		batches              []batch
		start, offset, bytes int64
	}{
		"first-segment":          {[]batch{{1, 1, 0}}, 0, 0, 1},
		"partly-deleted-segment": {[]batch{{2, 1, 0}}, 1, 1, 2},
		"small-later-segment":    {[]batch{{1, 1, 0}, {1, 50_000, 9000}, {1, 1, 0}}, 1, 2, 1},
		"large-later-segment":    {[]batch{{1, 1, 0}, {1, 1, 9000}, {1, 100_000, 0}}, 1, 2, 100_000},
	}
	w, now := openTiered(t, false), time.Now().UnixMilli()
	for name, c := range cases {
		partition := enginetest.At(name, 0)
		enginetest.CreateTopic(t, w.Broker, name, 1)
		for _, r := range c.batches {
			at := func(b *kmsg.RecordBatch) { b.FirstTimestamp, b.MaxTimestamp = now-r.age, now-r.age }
			values := slices.Repeat([][]byte{make([]byte, r.size)}, int(r.records))
			enginetest.AppendBatch(t, w.Broker, partition, logtest.ValuesBatch(t, 0, at, values...))
		}
		w.Must(w.Truncate(t.Context(), []queentype.Truncation{{Partition: partition, Before: c.start}})[0].Err)
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			f := openOn(t, storetest.Open(t, w.DB), w.dir, false)
			free := f.ResponseBudget.Left()
			var reserved atomic.Int64 // during the last read
			f.onRead.Store(new(hook(func(context.Context) error {
				reserved.Store(int64(free - f.ResponseBudget.Left()))
				return nil
			})))
			got, err := f.Offsets(t.Context(), []queentype.OffsetQuery{{Partition: enginetest.At(name, 0), Timestamp: now - 1000, CurrentEpoch: -1}})
			f.Must(err)
			f.Must(got[0].Err)
			f.Want(got[0].Offset, c.offset)
			if n := reserved.Load(); n < c.bytes || n > c.bytes+999 {
				t.Errorf("%d bytes were reserved for values of %d bytes", n, c.bytes)
			}
		})
	}
}

func TestOffsetLookupsWaitForOneTimeout(t *testing.T) {
	t.Parallel()
	f := openTiered(t, false, func(c *queen.Config) { c.ReadBytesMax = 1 }) // one read at a time
	enginetest.CreateTopic(t, f.Broker, "q", 2)
	enginetest.PushTo(t, f.Broker, "q", "0", 1)
	enginetest.PushTo(t, f.Broker, "q", "1", 1)
	var reads atomic.Int64
	f.onRead.Store(new(hook(func(ctx context.Context) error {
		if reads.Add(1) > 1 {
			<-ctx.Done()
		}
		return objects.ErrStalled
	})))
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	got, err := f.Offsets(ctx, []queentype.OffsetQuery{
		{Partition: enginetest.At("q", 0), CurrentEpoch: -1}, {Partition: enginetest.At("q", 1), CurrentEpoch: -1},
	})
	f.Must(err)
	f.Want([]bool{errors.Is(got[0].Err, queentype.ErrObjectStore), errors.Is(got[1].Err, queentype.ErrLoading)}, "[true true]")
}

func TestKafkaFetchEndsAtItsMaxWaitWhileAnObjectLoads(t *testing.T) {
	t.Parallel()
	f, repair := hungPartition(t, true, func(*queen.Config) {})
	defer repair()
	item := queentype.ReadItem{Partition: enginetest.At("q", 0), LastFetchedEpoch: -1}
	got := enginetest.ReadPartition(t, f.Broker, item, time.Millisecond)
	f.Want([]any{got.Err, len(got.Batches)}, "[<nil> 0]")
}
