//go:build long

package write_test

import (
	"errors"
	"runtime"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/internal/writer"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// behind forces the writes that f starts into one flush, by blocking an earlier push on
// the partition's row lock until they are all pending.
func behind(t *testing.T, e *enginetest.Broker, queue, partition string, pending int, f func()) {
	t.Helper()
	tx, err := storetest.Pool(t, e.DB).Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = tx.Rollback(t.Context()) }()
	if _, err := tx.Exec(t.Context(), `SELECT FROM log_partitions FOR UPDATE`); err != nil {
		t.Fatal(err)
	}
	ahead := make(chan queentype.Pushed, 1)
	go func() {
		ahead <- e.Push(t.Context(), []queentype.Message{{Queue: queue, Partition: partition, Value: []byte("ahead")}})[0]
	}()
	e.UntilBlocked(t)
	f()
	p, err := e.Catalog.EnsurePartition(t.Context(), queue, partition)
	if err != nil {
		t.Fatal(err)
	}
	for waiting := 0; waiting < pending; runtime.Gosched() {
		waiting = len(writer.PendingEntries(p))
	}
	if err := tx.Rollback(t.Context()); err != nil {
		t.Fatal(err)
	}
	if a := <-ahead; a.Err != nil {
		t.Fatal(a.Err)
	}
}

// inOneFlush pushes the id "a" to the queue "q" in several requests that share a flush.
func inOneFlush(t *testing.T, e *enginetest.Broker, requests int) (out []queentype.Pushed) {
	t.Helper()
	answers := make(chan queentype.Pushed, requests)
	behind(t, e, "q", queentype.DefaultPartition, requests, func() {
		for range requests {
			go func() {
				answers <- e.Push(t.Context(), []queentype.Message{{Queue: "q", ID: []byte("a"), Value: []byte("1")}})[0]
			}()
		}
	})
	for range requests {
		out = append(out, <-answers)
	}
	return out
}

// With a window of 0, requests with the same id are all stored.
func TestRequestsOfOneFlushAreAllStoredWithoutAWindow(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, enginetest.OpenNamed(t))
	enginetest.PushOne(t, e, "q", "before")
	zero := 0
	if _, err := e.Configure(t.Context(), "q", queentype.OptionsPatch{DedupWindowSeconds: &zero}); err != nil {
		t.Fatal(err)
	}
	const requests = 5
	offsets := map[int64]bool{}
	for _, p := range inOneFlush(t, e, requests) {
		if p.Err != nil || p.Status != queentype.Queued {
			t.Errorf("%+v, want it queued", p)
		}
		offsets[p.Offset] = true
	}
	if n := len(enginetest.FetchAll(t, e, "q", "")); len(offsets) != requests || n != requests+2 {
		t.Errorf("%d offsets, %d messages stored; want %d of them", len(offsets), n, requests)
	}
}

// A follower gets its leader's error, and the id is not recorded.
func TestFollowersInAFlushFailWithTheirLeader(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, enginetest.OpenNamed(t))
	enginetest.PushOne(t, e, "q", "before")
	pool := storetest.Pool(t, e.DB)
	// The flush ahead is stored, the next one is refused by the database.
	if _, err := pool.Exec(t.Context(), `ALTER TABLE log_segments ADD CONSTRAINT broken CHECK (base_offset < 2) NOT VALID`); err != nil {
		t.Fatal(err)
	}
	for _, p := range inOneFlush(t, e, 5) {
		if p.Status != queentype.Failed || !errors.Is(p.Err, queentype.ErrUnavailable) {
			t.Errorf("%+v, want the leader's error", p)
		}
	}
	if _, err := pool.Exec(t.Context(), `ALTER TABLE log_segments DROP CONSTRAINT broken`); err != nil {
		t.Fatal(err)
	}
	if p := enginetest.PushOne(t, e, "q", "a"); p.Status != queentype.Queued || p.Offset != 2 {
		t.Errorf("%+v, want it queued at 2", p)
	}
}

// The ids of a resent batch do not enter the dedup cache, and the other ids of the flush
// keep their offsets.
func TestIDsOfAResentBatchAreNotCached(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, enginetest.OpenNamed(t))
	createDedupTopic(t, e, "t", queentype.DedupSourceKey)
	wantBase(t, e, "t", sequenced(t, 0, "a", "b"), 0)
	var pending []*queentype.Pending
	behind(t, e, "t", "0", 2, func() {
		pending = e.Append(t.Context(), []queentype.AppendItem{
			{Partition: enginetest.At("t", 0), Batch: sequenced(t, 0, "x", "y")}, // the sequence is what makes it a resend
			{Partition: enginetest.At("t", 0), Batch: sequenced(t, 2, "c", "d", "e")},
		})
	})
	for i, want := range []int64{0, 3} {
		if got, err := pending[i].Result(t.Context()); err != nil || got.BaseOffset != want {
			t.Errorf("batch %d: %+v, %v; want offset %d", i, got, err, want)
		}
	}
	wantBase(t, e, "t", keyed(t, logtest.CodecNone, "e", "c"), 5)
	wantBase(t, e, "t", keyed(t, logtest.CodecNone, "x"), 6)
	wantBase(t, e, "t", keyed(t, logtest.CodecNone, "d"), 4)
	if s := e.DedupCache.Stats(); s.Contradictions != 0 || s.Hashes != 6 {
		t.Errorf("%d ids are known, %d contradictions; want six and none", s.Hashes, s.Contradictions)
	}
}

// If the window became 0 after folding, the folded messages are stored too.
func TestFoldedMessagesAreStoredWhenTheWindowIsRemoved(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.PushOne(t, e, "q", "before")
	p, err := e.Catalog.EnsurePartition(t.Context(), "q", queentype.DefaultPartition)
	if err != nil {
		t.Fatal(err)
	}
	out := make([]queentype.Pushed, 2)
	push := []*queentype.Message{{Queue: "q", ID: []byte("a"), Value: []byte("x")}}
	f := writer.NewFlush(p, out, push, push)
	if !e.Writer.Prepare(t.Context(), f) || f.Call().Parts[0].Records != 1 {
		t.Fatalf("%+v, want one folded into the other", f.Call().Parts)
	}
	zero := 0
	if _, err := enginetest.Open(t, storetest.Open(t, e.DB)).Configure(t.Context(), "q", queentype.OptionsPatch{DedupWindowSeconds: &zero}); err != nil {
		t.Fatal(err)
	}
	e.Writer.AddOpen(1) // as enqueue does
	for again := []*writer.Flush{f}; len(again) > 0; {
		again, err = e.Writer.Send(t.Context(), again)
		if err != nil {
			t.Fatal(err)
		}
	}
	for i, p := range out {
		if p.Err != nil || p.Status != queentype.Queued || p.Offset != int64(1+i) {
			t.Errorf("message %d: %+v, want it queued at %d", i, p, 1+i)
		}
	}
}
