//go:build long

package write_test

import (
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestOnlyCommittedRecordsAreVisible(t *testing.T) {
	t.Parallel()
	e := openTopic(t)
	for _, v2 := range []bool{false, true} {
		q := newTopic(t, e)
		a, b := q.producer("a", v2), q.producer("b", v2)
		a.send(0, "a1").send(1, "a2")
		b.send(0, "b1")
		a.send(0, "a3")
		q.wantVisible("[]")
		a.end(commit)
		q.wantVisible("[a1]")
		equal(t, "other partition", q.consume(1, 0), "[a2]")
		a.send(0, "a4").end(abort)
		b.end(abort)
		q.wantVisible("[a1 a3]")
		b.send(0, "b2").end(commit)
		a.send(0, "a5").end(abort)
		q.wantVisible("[a1 a3 b2]")
		equal(t, "fetch between an abort and a commit", q.consume(0, 7), "[b2]")
		equal(t, "last stable offset", q.read(0, 0, 0).LastStable, "11")
	}
}

func TestEveryWriteKeepsTheLastStableOffset(t *testing.T) {
	t.Parallel()
	q := newTopic(t, openTopic(t))
	q.e.StartTasks("timers", "outbox")
	p := q.producer("p", true)
	wantErr(t, q.append(q.plain("before"), p.item(0, "open"), q.plain("after")), nil)
	q.wantVisible("[before]")
	enginetest.PushTo(t, q.e, q.name, "0", 1)
	q.wantVisible("[before]")
	enginetest.Transact(t, q.e, queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(enginetest.Msg(q.name, "0", "", "2"))}})
	equal(t, "cached offset after an HTTP transaction", q.partition(0).Watermarks().LastStable(), "1")
	enginetest.Schedule(t, q.e, queentype.TimerOp{Queue: q.name, Partition: "0", Key: "k", Payload: []byte("3")})
	poll.Until(t, "the timer", func() bool { return q.partition(0).Watermarks().Next == 6 })
	equal(t, "cached offset after a timer", q.partition(0).Watermarks().LastStable(), "1")

	found, err := q.e.Offsets(t.Context(), []queentype.OffsetQuery{
		{Partition: q.at(0), CurrentEpoch: -1, Timestamp: queentype.AtEnd},
		{Partition: q.at(0), CurrentEpoch: -1, Timestamp: queentype.AtEnd, ReadCommitted: true},
		{Partition: q.at(0), CurrentEpoch: -1, Timestamp: 2000, ReadCommitted: true},
	})
	wantErr(t, err, nil)
	equal(t, "offset lookups", []int64{found[0].Offset, found[1].Offset, found[2].Offset}, "[6 1 -1]")
	wantErr(t, enginetest.ErrorOf(q.e.Seek(t.Context(), "late", q.name, "0", queentype.SeekTo{End: true})), nil)
	equal(t, "depth", enginetest.DepthOf(t, q.e, q.name, new("new")), " 0=1 1=0")
	safe, _, err := q.e.Changed(t.Context(), nil)
	wantErr(t, err, nil)
	equal(t, "safe time is after the transaction's start", safe.After(p.row().StartedAt), "false")

	p.end(commit)
	q.wantVisible("[before open after 1 2 3]")
	equal(t, "pop after a seek to the end", q.pop("late"), "[open after 1 2 3]")
}

func TestCommittedReadsUseTheCacheUntilAnAbort(t *testing.T) {
	t.Parallel()
	q := newTopic(t, openTopic(t))
	p := q.producer("p", true)
	p.send(0, "a").end(commit)
	p.send(0, "b")
	equal(t, "batches", len(q.read(0, 0, 0).Batches), "2")
	equal(t, "database reads", q.e.StoreReads(t), "0")

	p.e = enginetest.Open(t, storetest.Open(t, q.e.DB))
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() {
		q.e.UntilWaiting(t)
		if err := p.tryEnd(abort); err != nil {
			t.Error(err)
		}
	})
	equal(t, "aborts seen by a waiting fetch", len(q.read(0, 2, time.Minute).Aborted), "1")
	q.wantVisible("[a]")
}

func TestPopDoesNotSkipOpenRecords(t *testing.T) {
	t.Parallel()
	q := newTopic(t, openTopic(t))
	a, b := q.producer("a", true), q.producer("b", true)
	wantErr(t, q.append(a.item(0, "a1"), b.item(0, "b1"), a.item(0, "a2")), nil)
	a.end(abort)
	equal(t, "pop before the commit", q.pop("g"), "[]")
	b.end(commit)
	equal(t, "pop after the commit", q.pop("g"), "[b1]")
	equal(t, "depth", enginetest.DepthOf(t, q.e, q.name, new("g")), " 0=0 1=0")
}

func TestFetchPassesAbortedRecordsBesideABusyPartition(t *testing.T) {
	t.Parallel()
	q := newTopic(t, openTopic(t))
	p := q.producer("p", true)
	p.send(0, "a").send(0, "b").end(abort)
	p.send(0, "c").send(1, "d").end(commit)
	got, err := q.e.Fetch(t.Context(), queentype.FetchRequest{MaxBytes: 1 << 20, Items: []queentype.FetchItem{
		{Queue: q.name, Partition: "0", MaxBytes: 100}, {Queue: q.name, Partition: "1", MaxBytes: 100},
	}})
	wantErr(t, err, nil)
	equal(t, "messages", valuesOf(append(got[0].Messages, got[1].Messages...)), "[c d]")
}

func TestHiddenRecordsCannotBeReachedByID(t *testing.T) {
	t.Parallel()
	q := newTopic(t, openTopic(t))
	p := q.producer("p", true)
	wantErr(t, q.append(q.plain("first"), p.item(0, "hidden"), q.plain("last")), nil)
	got := enginetest.PopBatch(t, q.e, queentype.PopRequest{Queue: q.name, Group: "g"})
	hi, lo, _ := segment.ParseID(got.Messages[0].TransactionID)
	wantResolved := func(offset int64, want error) {
		t.Helper()
		id := []byte(queentype.IDBase{Hi: hi, Lo: lo}.ID(offset).String())
		_, _, _, err := q.e.FindMessage(t.Context(), got.PartitionID, id)
		wantErr(t, err, want)
		if offset != 2 { // the lease does not hold that one
			wantErr(t, q.e.Ack(t.Context(), []queentype.Ack{{TransactionID: id, PartitionID: got.PartitionID, LeaseID: got.LeaseID, Group: "g", Status: queentype.AckCompleted}})[0].Err, want)
		}
	}
	wantResolved(1, queentype.ErrUnresolvable)
	p.end(abort)
	wantResolved(1, queentype.ErrUnresolvable)
	wantResolved(2, nil)
	wantResolved(0, nil)

	// A broker dies after it leased the aborted offset, which then exceeds maxDeliveries.
	q.exec(`UPDATE queues SET max_deliveries = 1`)
	for range 2 {
		_, _, err := q.e.DB.Claim(t.Context(), store.ClaimRequest{Group: "g", Partitions: []int64{got.PartitionID}, Most: 1, Batch: 1, MaxBytes: 1, Lease: uuid.New()})
		wantErr(t, err, nil)
		storetest.NewClock(t, q.e.DB).Advance(time.Hour)
	}
	letters, _, err := q.e.DeadLetters(t.Context(), queentype.DeadQuery{Queue: q.name, Limit: 10})
	if err != nil || len(letters) != 1 || !letters[0].Lost || letters[0].Message.Value != nil {
		t.Fatalf("dead letters: %+v, %v, want one without a message", letters, err)
	}
}
