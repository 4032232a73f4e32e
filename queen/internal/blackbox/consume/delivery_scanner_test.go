//go:build long

package consume_test

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/queen/internal/delivery"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// Half of the partitions are leased through another broker, and half do not exist yet.
func TestPopsParkedOnNamedPartitionsShareOneQuery(t *testing.T) {
	t.Parallel()
	const pops, group = 100, "parked-group"
	db := storetest.Isolated(t)
	a := enginetest.Open(t, db)
	msgs := make([]queentype.Message, pops)
	for i := range msgs {
		msgs[i] = queentype.Message{Queue: "q", Partition: fmt.Sprint("p", i), Value: []byte("1")}
	}
	a.Push(t.Context(), msgs[:pops/2])
	leased, err := a.Pop(t.Context(), queentype.PopRequest{Queue: "q", Group: group, Batch: pops, Partitions: pops, Lease: time.Hour})
	if err != nil || len(leased) != pops/2 {
		t.Fatalf("%d partitions leased, %v", len(leased), err)
	}
	topic := enginetest.LookUpQueue(t, a, "q").Queue.TopicID
	var statements atomic.Int64
	b := enginetest.Open(t, storetest.Intercept(t, db, func(request []byte) bool {
		if bytes.Contains(request, []byte(group)) || bytes.Contains(request, topic[:]) {
			statements.Add(1)
		}
		return true
	}))
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	var wg sync.WaitGroup
	for _, m := range msgs {
		wg.Go(func() {
			got, err := b.Pop(ctx, queentype.PopRequest{Queue: "q", Partition: m.Partition, Group: group, Wait: time.Hour})
			if err != nil || len(got) != 1 || got[0].Partition != m.Partition {
				t.Errorf("pop from %s: %+v, %v", m.Partition, got, err)
			}
		})
	}
	// Each pop is polled for about twice in an interval. The first intervals include its arrival.
	var counts []int64
	for range time.Tick(2 * time.Second) {
		n := statements.Swap(0)
		counts = append(counts, n)
		if len(counts) > 1 && n < pops/3 {
			break
		}
		if len(counts) == 10 {
			t.Errorf("statements per interval: %v, want fewer than %d", counts, pops/3)
			break
		}
	}
	a.Release(t.Context(), leased[0].LeaseID)
	a.Push(t.Context(), msgs[pops/2:])
	wg.Wait()
}

// A scan covers all partitions of a queue, so concurrent empty pops need only one.
func TestConcurrentPopsShareAScan(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.CreateTopic(t, e, "t", 1)
	s, err := e.ReadySet.Enter(queentype.PopRequest{Queue: "t", Group: "g"})
	if err != nil {
		t.Fatal(err)
	}
	defer e.ReadySet.Leave(s)
	lastScan := func() time.Time {
		e.ReadySet.Lock()
		defer e.ReadySet.Unlock()
		return s.ScannedAt()
	}
	arrived := time.Now()
	if _, err := delivery.ScanShared(t.Context(), e.Delivery, s, arrived); err != nil {
		t.Fatal(err)
	}
	e.ReadySet.Lock()
	s.ClearSole() // as if another broker were live
	e.ReadySet.Unlock()
	first := lastScan()
	if !first.After(arrived) {
		t.Fatalf("scanned at %v, want after %v", first, arrived)
	}
	if _, err := delivery.ScanShared(t.Context(), e.Delivery, s, arrived); err != nil || lastScan() != first {
		t.Errorf("scanned again (%v), although a scan started after the pop arrived", err)
	}
	if _, err := delivery.ScanShared(t.Context(), e.Delivery, s, time.Now()); err != nil || !lastScan().After(first) {
		t.Errorf("no new scan (%v) for a pop that arrived after the last scan started", err)
	}
}

// A single broker sees all writes, so an empty pop only checks that no other broker has
// run since the last scan.
func TestSingleBrokerSkipsNeedlessScans(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db)
	pop := func() int {
		t.Helper()
		got, err := e.Pop(t.Context(), queentype.PopRequest{Queue: "q", Group: "g", Batch: 10, Partitions: 10, AutoAck: true})
		if err != nil {
			t.Fatal(err)
		}
		n := 0
		for _, p := range got {
			n += len(p.Messages)
		}
		return n
	}
	lastScan := func() time.Time {
		e.ReadySet.Lock()
		defer e.ReadySet.Unlock()
		return e.ReadySet.Set("q", "g").ScannedAt()
	}
	enginetest.PushOne(t, e, "q", "1")
	if pop() != 1 || pop() != 0 {
		t.Fatal("want one message, and then none")
	}
	known := false
	for try := 0; try < 20 && !known; try++ { // a scan is valid for five seconds
		was := lastScan()
		if pop() != 0 {
			t.Fatal("want no more messages")
		}
		known = lastScan() == was
	}
	if !known {
		t.Error("a single broker scanned on every pop")
	}
	enginetest.PushOne(t, e, "q", "2")
	if pop() != 1 {
		t.Error("a local push was not popped")
	}

	// Another broker starts, writes and stops between two heartbeats.
	other := enginetest.Open(t, storetest.OpenConfig(t, db.Config()))
	enginetest.PushOne(t, other, "q", "3")
	if err := other.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	if pop() != 1 {
		t.Error("the other broker's message was not popped immediately")
	}
}

// One query for all partitions could time out and serve no pop.
func TestScanLimitsPartitionsPerQuery(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	e.ReadySet.SetScanPageMax(1)
	labels := "many"
	for _, name := range []string{"a", "b", "c"} {
		if _, err := e.Configure(t.Context(), name, queentype.OptionsPatch{Namespace: &labels}); err != nil {
			t.Fatal(err)
		}
		for _, part := range []string{"0", "1"} {
			if got := e.Push(t.Context(), []queentype.Message{{Queue: name, Partition: part, Value: []byte("1")}})[0]; got.Err != nil {
				t.Fatal(got.Err)
			}
		}
	}
	s, err := e.ReadySet.Enter(queentype.PopRequest{Namespace: labels, Group: "g"})
	if err != nil {
		t.Fatal(err)
	}
	defer e.ReadySet.Leave(s)
	arrived := time.Now()
	for page, want := range []int{3, 3, 0} {
		complete, err := delivery.ScanShared(t.Context(), e.Delivery, s, arrived)
		if got := len(e.ReadySet.Take(s, 10)); err != nil || got != want || complete != (want == 0) {
			t.Errorf("page %d has %d partitions, want %d; complete: %v, %v", page, got, want, complete, err)
		}
	}
}

// Time spent waiting for a lock does not count as scan cost.
func TestBlockedScanDoesNotDelayTheNext(t *testing.T) {
	t.Parallel()
	db := enginetest.OpenNamed(t)
	e := enginetest.Open(t, db)
	enginetest.PushOne(t, e, "q", "a")
	pool := storetest.Pool(t, db)
	tx, err := pool.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = tx.Rollback(context.Background()) }()
	if _, err := tx.Exec(t.Context(), `LOCK TABLE cursors IN ACCESS EXCLUSIVE MODE`); err != nil {
		t.Fatal(err)
	}
	popped := make(chan error, 1)
	go func() {
		_, err := e.Pop(t.Context(), queentype.PopRequest{Queue: "q", Lease: time.Hour})
		popped <- err
	}()
	for waited := false; !waited; {
		if err := pool.QueryRow(t.Context(), `SELECT EXISTS (SELECT FROM pg_stat_activity
			WHERE application_name = 'queen/' || $1 AND query LIKE '-- name: unfinished_scan%' AND wait_event_type = 'Lock'
			  AND clock_timestamp() - query_start > interval '200 ms')`, db.Config().Application).Scan(&waited); err != nil {
			t.Fatal(err)
		}
	}
	if err := tx.Rollback(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := <-popped; err != nil {
		t.Fatal(err)
	}
	e.ReadySet.Lock()
	defer e.ReadySet.Unlock()
	for _, s := range e.ReadySet.Sets() {
		if got := s.ScanInterval(delivery.ScanIntervalAlone); got != delivery.ScanIntervalAlone {
			t.Errorf("scan interval %v, want %v", got, delivery.ScanIntervalAlone)
		}
	}
}

// A broker whose pops never wait does not poll for other brokers' writes. Its watermarks are then stale or unknown.
func TestClaimTellsWhetherAPartitionHasMore(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	a, b := enginetest.Open(t, db), enginetest.Open(t, storetest.Open(t, db))
	enginetest.PushTo(t, b, "stale", "p", 1)
	enginetest.PushTo(t, a, "stale", "p", 2)
	enginetest.PushTo(t, a, "unknown", "p", 3)
	for _, queue := range []string{"stale", "unknown"} {
		for i := range 2 {
			enginetest.AckAll(t, b, enginetest.PopBatch(t, b, queentype.PopRequest{Queue: queue, Group: "g", Batch: 1}), queentype.AckCompleted)
			b.ReadySet.Lock()
			got := b.ReadySet.Set(queue, "g").Ready()
			b.ReadySet.Unlock()
			if got == 0 {
				t.Errorf("%s: after ack %d, the partition is not ready", queue, i+1)
			}
		}
	}
}
