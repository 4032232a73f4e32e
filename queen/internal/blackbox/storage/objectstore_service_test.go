//go:build long

package storage_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"

	"queenmq/queen"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

func TestQueueInObjects(t *testing.T) {
	t.Parallel()
	inBothStores(t, func(f fixture) {
		f.push(10, "a", "b")
		f.Want(f.push(10, "c", "a", "d"), []queentype.PushStatus{queentype.Queued, queentype.Duplicate, queentype.Queued})
		enginetest.Transact(f.T, f.Broker, queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(enginetest.Msg("q", "", "e", "1"))}})
		f.Want(f.Rows(), "1* 3* 4")
		f.Age()
		before := f.Messages()
		f.Merge()
		f.Want(f.Rows(), "1* 3* 4*")
		f.collect()
		f.Want(f.Messages(), before)
		f.Want(f.ids(), "[a b c d e]")
		found, err := f.Offsets(f.T.Context(), []queentype.OffsetQuery{{Partition: enginetest.At("q", 0), Timestamp: 1, CurrentEpoch: -1}})
		f.Must(err, found[0].Err)
		f.Want(found[0].Timestamp, before[0].Timestamp.UnixMilli())

		f.DeleteBefore(5)
		files := f.files()
		f.collectOnce()
		f.Want(f.files(), files) // the delay has not passed
		f.collect()
		f.Want(len(f.files())+f.Count("objects")+f.Count("object_references"), 0)
	})
}

func TestDeadLettersKeepTheirObject(t *testing.T) {
	t.Parallel()
	f := openTiered(t, false)
	enginetest.DeadLetter(t, f.Broker, "q", "g", 2)
	f.DeleteBefore(2)
	f.collect()
	f.Want(len(f.files()), 2)
	f.Want(f.DeadIDs(), "[id-0 id-1]")
	f.Exec(`UPDATE queues SET deleted_at = now()`)
	f.Must(f.Retention.RetainOnce(t.Context()))
	f.collect()
	f.Want(f.files(), "[]")
}

func TestMostlyDeadObjectIsRewritten(t *testing.T) {
	t.Parallel()
	f := openTiered(t, true)
	enginetest.DeadLetter(t, f.Broker, "q", "g", 1)
	f.push(900_000, "large")
	f.push(10, "kept")
	old := f.files()
	f.DeleteBefore(2)
	f.collect()
	if now := f.files(); len(now) != 1 || now[0] == old[0] {
		t.Fatalf("%q became %q", old, now)
	}
	f.Want(f.DeadIDs(), "[id-0]")
	f.Want(string(enginetest.FetchFrom(t, f.Broker, "q", "", 2)[0].TransactionID), "kept")
	f.Want(f.ObjectStore().Objects, 1)
}

func TestCompactionOfObjects(t *testing.T) {
	t.Parallel()
	f := openTiered(t, false)
	enginetest.CompactedTopic(t, f.Broker, "q")
	write := func(keys ...string) {
		var pairs []enginetest.Pair
		for _, key := range keys {
			pairs = append(pairs, enginetest.KeyValue(key, "v"))
		}
		enginetest.AppendPairs(t, f.Broker, "q", pairs...)
		enginetest.CompactNow(t, f.Broker)
		f.Age()
		f.Merge()
	}
	write("a", "b", "c")
	write("a")
	write("b")
	write("d")
	f.collect()
	f.Want(f.Rows(), "2* 3* 4* 5*")
	f.Want(len(f.files()), 4)
	enginetest.WantContents(t, f.Broker, "q", "2 c=v", "3 a=v", "4 b=v", "5 d=v")
}

func TestTopicsChooseTheirMode(t *testing.T) {
	t.Parallel()
	f := openTiered(t, true, func(c *queen.Config) { c.DefaultStorage, c.DirectBytesMin = "", 0 })
	for i, configs := range []map[string]*string{
		nil, {"queen.storage": new("database")}, {"remote.storage.enable": new("true")}, {"queen.storage": new("tiered"), "local.retention.ms": new("-1")},
	} {
		f.Must(enginetest.ErrorOf(f.Configure(t.Context(), fmt.Sprint(i), queentype.OptionsPatch{Configs: configs})))
		for _, size := range []int{10, 200_000} {
			f.Must(f.Push(t.Context(), []queentype.Message{{Queue: fmt.Sprint(i), Value: make([]byte, size)}})[0].Err)
		}
	}
	f.Want(f.Rows(), "0 1* 0 1 0 1 0 1")
	f.Age()
	f.Merge()
	f.Want(f.Rows(), "0* 1* 0 1 0* 1* 0 1")
	_, err := f.Configure(t.Context(), "q", queentype.OptionsPatch{Configs: map[string]*string{"queen.storage": new("tape")}})
	f.Want(errors.Is(err, queentype.ErrInvalidConfig), true)
}

// Three uploads of one partition are in flight at once. Each holds a resend, which SQL cuts out.
func TestUploadsRunAheadAndCommitInOrder(t *testing.T) {
	t.Parallel()
	size := len(enginetest.KafkaBatch(t, 50))
	f := openTiered(t, false, func(c *queen.Config) { c.SegmentBytesMax, c.DirectBytesMin = 3*size, 3*size })
	enginetest.CreateTopic(t, f.Broker, "q", 1)
	p, err := f.Catalog.Partition(t.Context(), enginetest.At("q", 0))
	f.Must(err)
	unblock, err := f.Writer.AcquireBarriers(t.Context(), []*catalog.Partition{p})
	f.Must(err)
	started, release := f.holdPuts()
	var pending []*queentype.Pending
	sequences := []int32{0, 0, 50, 100, 100, 150, 200, 200, 250}
	for i, sequence := range sequences {
		pending = append(pending, f.Append(t.Context(), []queentype.AppendItem{{Partition: enginetest.At("q", 0), Batch: enginetest.IdempotentBatch(t, 7, 0, sequence, 50)}})...)
		if i%3 == 2 {
			<-started
		}
	}
	unblock()
	f.Want(f.Rows(), "")
	release()
	for i, p := range pending {
		got, err := p.Result(t.Context())
		f.Must(err)
		f.Want(got.BaseOffset, sequences[i])
	}
	f.Want(f.Rows(), "99* 199* 299*")
	f.Want(len(enginetest.Contents(t, f.Broker, "q")), 300)
}

func TestConcurrentWritersStoreEachIDOnce(t *testing.T) {
	t.Parallel()
	f := openTiered(t, true)
	var wg sync.WaitGroup
	for w := range 8 {
		wg.Go(func() {
			for i := range 20 {
				f.push(2000, fmt.Sprint(i), fmt.Sprint(w, i))
			}
		})
	}
	wg.Wait()
	f.collect()
	f.Want(len(f.ids()), 180)
}

func TestRemoteReadsRunAheadAndAreCached(t *testing.T) {
	t.Parallel()
	f := openTiered(t, false)
	f.push(10, "a")
	f.push(10, "b")
	reads := make(chan struct{}, 100)
	f.onRead.Store(new(hook(func(context.Context) error { reads <- struct{}{}; return nil })))
	enginetest.PopBatch(t, f.Broker, queentype.PopRequest{Queue: "q"})
	<-reads
	<-reads
	f.Want(f.ids(), "[a b]")
	f.Want(len(reads), 0)
}
