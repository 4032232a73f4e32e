//go:build long

package write_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// A retry is a duplicate that identifies its original, even with an empty cache or on
// another broker.
func TestPushRetryIsADuplicateThatNamesTheOriginal(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db)
	first := enginetest.PushOne(t, e, "payments", "order-1")
	if first.Status != queentype.Queued || first.Offset != 0 || first.MessageID == uuid.Nil {
		t.Fatalf("first push: %+v, want queued at offset 0", first)
	}
	for name, other := range map[string]*enginetest.Broker{"same broker": e, "another broker": enginetest.Open(t, storetest.Open(t, db))} {
		// The retry has another payload, and names the partition that the first push left out.
		again := other.Push(t.Context(), []queentype.Message{enginetest.Msg("payments", "Default", "order-1", "another")})[0]
		if again.Err != nil || again.Status != queentype.Duplicate || again.Offset != 0 || again.MessageID != first.MessageID {
			t.Fatalf("%s: %+v, want a duplicate of %+v", name, again, first)
		}
	}
	if got := enginetest.FetchAll(t, e, "payments", ""); len(got) != 1 || got[0].ID != first.MessageID || string(got[0].TransactionID) != "order-1" || string(got[0].Value) != `{"n":1}` {
		t.Fatalf("stored %+v, want the one message", got)
	}
}

func TestPushWithoutIDIsNamedByItsMessageID(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	a, b := enginetest.PushOne(t, e, "q", ""), enginetest.PushOne(t, e, "q", "")
	if a.Status != queentype.Queued || b.Status != queentype.Queued || a.MessageID == b.MessageID || string(a.TransactionID) != a.MessageID.String() {
		t.Fatalf("%+v and %+v, want two messages named by their ids", a, b)
	}
	// A generated id sent back as a client id is a duplicate.
	again := enginetest.PushOne(t, e, "q", a.MessageID.String())
	if again.Status != queentype.Duplicate || again.MessageID != a.MessageID || again.Offset != 0 {
		t.Fatalf("%+v, want a duplicate of the first", again)
	}
}

func TestPushRepeatedInOneRequestFollowsItsLeader(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	zero := 0
	if _, err := e.Configure(t.Context(), "off", queentype.OptionsPatch{DedupWindowSeconds: &zero}); err != nil {
		t.Fatal(err)
	}
	for _, queue := range []string{"on", "off"} { // folding within a request ignores the window
		msgs := []queentype.Message{
			{Queue: queue, ID: []byte("a"), Value: []byte("1")},
			{Queue: queue, Partition: queentype.DefaultPartition, ID: []byte("a"), Value: []byte("2")},
			{Queue: queue, Partition: "other", ID: []byte("a"), Value: []byte("3")},
			{Queue: queue, ID: []byte(""), Value: []byte("4")},
			{Queue: queue, ID: []byte("b"), Value: []byte("5")},
		}
		got := e.Push(t.Context(), msgs)
		var statuses []queentype.PushStatus
		for _, p := range got {
			statuses = append(statuses, p.Status)
		}
		if want := []queentype.PushStatus{queentype.Queued, queentype.Duplicate, queentype.Queued, queentype.Failed, queentype.Queued}; !slices.Equal(statuses, want) {
			t.Fatalf("%s: %v, want %v", queue, statuses, want)
		}
		if got[1].MessageID != got[0].MessageID || got[1].Offset != got[0].Offset {
			t.Fatalf("%s: follower %+v, leader %+v", queue, got[1], got[0])
		}
		if n := len(enginetest.FetchAll(t, e, queue, "")); n != 2 {
			t.Fatalf("%s: %d messages in Default, want 2", queue, n)
		}
	}
	// With window 0 the next request stores the id again.
	if p := enginetest.PushOne(t, e, "off", "a"); p.Status != queentype.Queued {
		t.Fatalf("%+v, want queued: the queue has no window", p)
	}
}

// Requests with the same new id share a flush. The first is stored, and the others are
// duplicates of it.
func TestPushTheSameIDInOneFlushFollowsItsLeader(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, enginetest.OpenNamed(t))
	enginetest.PushOne(t, e, "q", "before")
	const requests = 20
	type place struct {
		id     uuid.UUID
		offset int64
	}
	queued, of := 0, map[place]int{}
	for _, a := range inOneFlush(t, e, requests) {
		if a.Err != nil {
			t.Fatal(a.Err)
		}
		if a.Status == queentype.Queued {
			queued++
		}
		of[place{a.MessageID, a.Offset}]++
	}
	if queued != 1 || len(of) != 1 {
		t.Errorf("%d of %d pushes of one id are queued, at %v; want one, and the same offset for all", queued, requests, of)
	}
	if n := len(enginetest.FetchAll(t, e, "q", queentype.DefaultPartition)); n != 3 {
		t.Errorf("%d messages stored, want 3", n)
	}
}

func TestPushTheSameIDsThroughTwoBrokersStoresEachOnce(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	engines := []*enginetest.Broker{enginetest.Open(t, db), enginetest.Open(t, storetest.Open(t, db))}
	const ids, copies = 200, 4
	results := make([][]queentype.Pushed, copies)
	var wg sync.WaitGroup
	for c := range copies {
		wg.Go(func() {
			for from := 0; from < ids; from += 20 {
				var msgs []queentype.Message
				for i := from; i < from+20; i++ {
					msgs = append(msgs, queentype.Message{Queue: "q", ID: fmt.Appendf(nil, "id-%d", i), Value: []byte("x")})
				}
				results[c] = append(results[c], engines[c%2].Push(t.Context(), msgs)...)
			}
		})
	}
	wg.Wait()
	queued := 0
	for i := range ids {
		for c := range copies {
			p := results[c][i]
			if p.Err != nil || p.Offset != results[0][i].Offset || p.MessageID != results[0][i].MessageID {
				t.Fatalf("id-%d: %+v and %+v disagree", i, p, results[0][i])
			}
			if p.Status == queentype.Queued {
				queued++
			}
		}
	}
	if queued != ids {
		t.Fatalf("%d queued, want %d", queued, ids)
	}
	got := enginetest.FetchAll(t, engines[0], "q", "")
	if len(got) != ids || got[ids-1].Offset != ids-1 {
		t.Fatalf("%d messages, want %d with dense offsets", len(got), ids)
	}
}

func TestWindowRaisedIsHonouredAtOnce(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	// A broker that learns of changes only by its own calls.
	e := enginetest.Open(t, db)
	pool := storetest.Pool(t, db)
	window := func(s int) {
		t.Helper()
		if _, err := pool.Exec(t.Context(), `UPDATE queues SET dedup_window_seconds = $1`, s); err != nil {
			t.Fatal(err)
		}
	}
	first := enginetest.PushOne(t, e, "q", "a")
	window(60)
	storetest.NewClock(t, db).Advance(5 * time.Minute)
	enginetest.PushOne(t, e, "q", "unrelated") // the broker caches a window of 60 s
	window(3600)
	if p := enginetest.PushOne(t, e, "q", "a"); p.Status != queentype.Duplicate || p.MessageID != first.MessageID {
		t.Fatalf("%+v, want a duplicate of %+v: the window reaches back an hour", p, first)
	}
}
