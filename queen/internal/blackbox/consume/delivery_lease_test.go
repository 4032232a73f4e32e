//go:build long

package consume_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/delivery"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// popAll calls Pop and returns all its batches.
func popAll(t *testing.T, e *enginetest.Broker, r queentype.PopRequest) []queentype.Popped {
	t.Helper()
	got, err := e.Pop(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	return got
}

// formatPopped formats batches as " queue/partition:offsets".
func formatPopped(got []queentype.Popped) string {
	s := ""
	for _, p := range got {
		s += " " + p.Queue + "/" + p.Partition + ":"
		for _, m := range p.Messages {
			s += fmt.Sprint(m.Offset)
		}
	}
	return s
}

func TestPopOfManyPartitionsHasOneLease(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	for _, p := range []string{"a", "b", "c"} {
		enginetest.PushTo(t, e, "q", p, 2)
	}
	first := popAll(t, e, queentype.PopRequest{Queue: "q", Partitions: 2, Batch: 9})
	if formatPopped(first) != " q/a:01 q/b:01" || first[0].LeaseID == uuid.Nil || first[0].LeaseID != first[1].LeaseID {
		t.Fatalf("popped%s, %+v", formatPopped(first), first)
	}
	rest := popAll(t, e, queentype.PopRequest{Queue: "q", Partitions: 9, Batch: 1})
	if formatPopped(rest) != " q/c:0" {
		t.Fatalf("popped%s while the first lease is live", formatPopped(rest))
	}
	lease := first[0].LeaseID
	x, err := e.Extend(t.Context(), lease, time.Hour)
	if err != nil || x.Partitions != 2 || time.Until(x.Until) < 50*time.Minute {
		t.Fatalf("extended: %+v, %v", x, err)
	}
	enginetest.AckAll(t, e, first[0], queentype.AckCompleted)
	e.Release(t.Context(), lease)
	if again := popAll(t, e, queentype.PopRequest{Queue: "q", Partitions: 9, Batch: 9}); formatPopped(again) != " q/b:01" {
		t.Fatalf("popped%s after the release", formatPopped(again))
	}
	x, err = e.Extend(t.Context(), lease, 0)
	if err != nil || x.Partitions != 0 {
		t.Fatalf("an ended lease was extended: %+v, %v", x, err)
	}
}

// A pop by label also covers queues that are created while it waits.
func TestPopByLabels(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	ns, task := "n", "t"
	f := func(queue string, p queentype.OptionsPatch) {
		t.Helper()
		if _, err := e.Configure(t.Context(), queue, p); err != nil {
			t.Fatal(err)
		}
	}
	got := make(chan []queentype.Popped, 1)
	go func() {
		p, err := e.Pop(t.Context(), queentype.PopRequest{Namespace: ns, Task: task, Wait: time.Minute})
		if err != nil {
			t.Error(err)
		}
		got <- p
	}()
	f("other", queentype.OptionsPatch{Namespace: &ns})
	enginetest.PushOne(t, e, "other", "x")
	f("q", queentype.OptionsPatch{Namespace: &ns, Task: &task})
	enginetest.PushOne(t, e, "q", "x")
	if p := <-got; formatPopped(p) != " q/Default:0" {
		t.Errorf("popped%s", formatPopped(p))
	}
	if p := popAll(t, e, queentype.PopRequest{Namespace: ns, Partitions: 9, Group: "g", Batch: 9}); formatPopped(p) != " other/Default:0 q/Default:0" {
		t.Errorf("popped%s of the namespace", formatPopped(p))
	}
	if p := popAll(t, e, queentype.PopRequest{Queue: "other", Task: task, Group: "h"}); formatPopped(p) != "" {
		t.Errorf("popped%s of a queue without that label", formatPopped(p))
	}
	if _, err := e.Pop(t.Context(), queentype.PopRequest{}); !errors.Is(err, queentype.ErrInvalidRequest) {
		t.Errorf("pop without a selection: %v", err)
	}
}

// The ids of a backlog have left the id index, and the acks go to another broker.
func TestLeasedMessagesCanBeAckedAfterTheirIDsExpire(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e, other := enginetest.Open(t, db), enginetest.Open(t, storetest.Open(t, db))
	for i := range 4 {
		enginetest.PushOne(t, e, "q", fmt.Sprint("id-", i))
	}
	if _, err := storetest.Pool(t, db).Exec(t.Context(), `DELETE FROM log_txns WHERE end_offset < 3`); err != nil {
		t.Fatal(err)
	}
	p := enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "q", Batch: 2})
	outside := queentype.Ack{TransactionID: []byte("id-2"), PartitionID: p.PartitionID, LeaseID: p.LeaseID, Status: queentype.AckCompleted}
	if a := other.Ack(t.Context(), []queentype.Ack{outside}); !errors.Is(a[0].Err, queentype.ErrUnresolvable) {
		t.Errorf("aged out and outside the lease: %v", a[0].Err)
	}
	enginetest.AckAll(t, other, p, queentype.AckCompleted)
	if rest := popAll(t, other, queentype.PopRequest{Queue: "q", Batch: 9}); formatPopped(rest) != " q/Default:23" {
		t.Errorf("popped%s", formatPopped(rest))
	}
}

// Every broker reports the lost lease, even if another consumer has completed the message.
func TestAcksUnderAnEndedLeaseFail(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db)
	enginetest.PushTo(t, e, "q", "p", 3)
	late := enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "q", Batch: 2})
	e.Release(t.Context(), late.LeaseID)
	enginetest.AckAll(t, e, enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "q", Batch: 1}), queentype.AckCompleted)
	ack := func(m queentype.StoredMessage, lease uuid.UUID) queentype.Ack {
		return queentype.Ack{TransactionID: m.TransactionID, PartitionID: late.PartitionID, LeaseID: lease, Status: queentype.AckCompleted}
	}
	other := enginetest.Open(t, storetest.Open(t, db))
	for name, at := range map[string]*enginetest.Broker{"that granted the lease": e, "that has not seen the lease": other} {
		for i, m := range late.Messages {
			a := ack(m, late.LeaseID)
			if got := at.Ack(t.Context(), []queentype.Ack{a}); !errors.Is(got[0].Err, queentype.ErrLeaseLost) {
				t.Errorf("message %d at the broker %s: %v, want ErrLeaseLost", i, name, got[0].Err)
			}
			if got := enginetest.Transact(t, at, queentype.Transaction{Operations: []queentype.Operation{{Ack: &a}}}); !errors.Is(got.Err, queentype.ErrLeaseLost) {
				t.Errorf("message %d in a transaction at the broker %s: %+v, want ErrLeaseLost", i, name, got)
			}
		}
	}
}

// However the cancellation and the push interleave, the next pop gets the message without
// waiting for a lease to expire.
func TestCanceledPopGetsNoLease(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.PushOne(t, e, "q", "first")
	popAll(t, e, queentype.PopRequest{Queue: "q", AutoAck: true})
	for i := range 60 {
		auto := i%2 == 1
		ctx, cancel := context.WithCancel(t.Context())
		left := make(chan []queentype.Popped, 1)
		go func() {
			p, _ := e.Pop(ctx, queentype.PopRequest{Queue: "q", Wait: time.Minute, AutoAck: auto})
			left <- p
		}()
		if i < 20 {
			cancel() // before the push
		}
		pushed := make(chan struct{})
		go func() {
			defer close(pushed)
			enginetest.PushOne(t, e, "q", fmt.Sprint("id-", i))
		}()
		if i >= 40 {
			<-pushed
		}
		cancel()
		<-pushed
		canceled := <-left
		if len(canceled) > 0 && auto {
			continue // the pop finished before the cancellation
		}
		if len(canceled) > 0 {
			e.Release(t.Context(), canceled[0].LeaseID) // as the HTTP API does after a disconnect
		}
		next := popAll(t, e, queentype.PopRequest{Queue: "q", Wait: time.Minute, Batch: 9, AutoAck: true})
		if len(next) != 1 || string(next[0].Messages[0].TransactionID) != fmt.Sprint("id-", i) {
			t.Fatalf("round %d: popped%s", i, formatPopped(next))
		}
	}
	e.ReadySet.Lock()
	defer e.ReadySet.Unlock()
	for _, s := range e.ReadySet.Sets() {
		if s.Users() != 0 || s.Waiters() != 0 {
			t.Errorf("%d pops and %d waiters are left", s.Users(), s.Waiters())
		}
	}
}

// A claim leases from one queue and finds the group unsubscribed in another. Subscribing
// fails because the caller has canceled.
func TestClaimReleasesItsLeaseIfSubscribingFails(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.PushTo(t, e, "known", "a", 1)
	enginetest.PushTo(t, e, "unknown", "a", 1)
	var parts []*catalog.Partition
	for _, queue := range []string{"known", "unknown"} {
		p, err := e.Catalog.PartitionByName(t.Context(), queue, "a")
		if err != nil {
			t.Fatal(err)
		}
		parts = append(parts, p)
	}
	if _, err := e.DB.Subscribe(t.Context(), []int64{parts[0].Queue.ID}, "g", store.Subscription{}, ""); err != nil {
		t.Fatal(err)
	}
	r := queentype.PopRequest{Namespace: "n", Group: "g", Partitions: 2, Batch: 10, MaxBytes: delivery.PopBytesMax, Lease: time.Hour}
	s, err := e.ReadySet.Enter(r)
	if err != nil {
		t.Fatal(err)
	}
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if got, err := delivery.Claim(canceled, e.Delivery, &r, s, parts); err == nil {
		t.Fatalf("popped%s for a canceled caller", formatPopped(got))
	}
	if got := enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "known", Group: "g"}); len(got.Messages) != 1 {
		t.Fatalf("%d messages, want the released message", len(got.Messages))
	}
}

// A parked pop sees another broker's pushes and acks, and expired leases.
func TestParkedPopsSeeOtherBrokers(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e, other := enginetest.Open(t, db), enginetest.Open(t, storetest.Open(t, db))
	got := make(chan []queentype.Popped, 1)
	pop := func() {
		p, err := e.Pop(t.Context(), queentype.PopRequest{Queue: "q", Wait: time.Minute, Lease: time.Minute})
		if err != nil {
			t.Error(err)
		}
		got <- p
	}
	go pop()
	enginetest.PushOne(t, other, "q", "a")
	p := <-got
	if formatPopped(p) != " q/Default:0" {
		t.Fatalf("popped%s", formatPopped(p))
	}
	go pop()
	enginetest.PushOne(t, other, "q", "b")
	enginetest.AckAll(t, other, p[0], queentype.AckRetry) // ends the lease on the other broker
	p = <-got
	if formatPopped(p) != " q/Default:0" {
		t.Fatalf("popped%s after the retry ack", formatPopped(p))
	}
	go pop()
	if _, err := storetest.Pool(t, db).Exec(t.Context(), `UPDATE cursors SET lease_until = clock_timestamp() + interval '50 ms'`); err != nil {
		t.Fatal(err)
	}
	p = <-got
	if formatPopped(p) != " q/Default:0" {
		t.Fatalf("popped%s after the lease expired", formatPopped(p))
	}
}

// The deleted group restarts from the log start.
func TestParkedPopSeesItsGroupDeleted(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.PushTo(t, e, "q", "a", 2)
	popAll(t, e, queentype.PopRequest{Queue: "q", Group: "g", Batch: 2, AutoAck: true})
	got := make(chan []queentype.Popped, 1)
	go func() {
		p, err := e.Pop(t.Context(), queentype.PopRequest{Queue: "q", Group: "g", Batch: 9, Wait: time.Minute})
		if err != nil {
			t.Error(err)
		}
		got <- p
	}()
	if err := e.DeleteGroupOffsets(t.Context(), queentype.GroupDeletion{Group: "g", Queue: "q"}); err != nil {
		t.Fatal(err)
	}
	if p := <-got; formatPopped(p) != " q/a:01" {
		t.Errorf("popped%s", formatPopped(p))
	}
}

// A group's starting point also applies to its later pops.
func TestFirstPopSetsTheStartingPoint(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.PushOne(t, e, "q", "old")
	f := func(r queentype.PopRequest, want string) {
		t.Helper()
		r.Queue, r.Batch = "q", 9
		if p := popAll(t, e, r); formatPopped(p) != want {
			t.Errorf("%+v: popped%s, want%s", r, formatPopped(p), want)
		}
	}
	f(queentype.PopRequest{Group: "new", FromEnd: true}, "")
	if _, err := e.Pop(t.Context(), queentype.PopRequest{Queue: "q", Group: "future", From: time.Now().Add(time.Hour)}); !errors.Is(err, queentype.ErrInvalidRequest) {
		t.Errorf("a start in the future: %v", err)
	}
	enginetest.PushOne(t, e, "q", "fresh")
	f(queentype.PopRequest{Group: "new"}, " q/Default:1")
	f(queentype.PopRequest{Group: "all"}, " q/Default:01")
	f(queentype.PopRequest{Group: "since", From: time.Now().Add(-time.Hour)}, " q/Default:01")
	f(queentype.PopRequest{Group: "future"}, " q/Default:01")
	enginetest.PushTo(t, e, "q", "later", 1)
	f(queentype.PopRequest{Group: "new"}, " q/later:0")
}

// Each message wakes one waiter, and no wake-up is lost.
func TestEveryParkedPopIsServed(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	const n = 40
	got := make(chan []queentype.Popped, n)
	for range n {
		go func() {
			p, err := e.Pop(t.Context(), queentype.PopRequest{Queue: "q", Wait: time.Minute})
			if err != nil {
				t.Error(err)
			}
			got <- p
		}()
	}
	for i := range n {
		enginetest.PushTo(t, e, "q", fmt.Sprint(i), 1)
	}
	var names []string
	for range n {
		for _, p := range <-got {
			names = append(names, p.Partition)
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	if len(names) != n {
		t.Errorf("%d of %d were served", len(names), n)
	}
}

// A retry returns the first attempt's result, and a failure counts once.
func TestClaimsAndAcksSurviveLostResponses(t *testing.T) {
	t.Parallel()
	l, db := enginetest.OpenThroughProxy(t)
	e := enginetest.Open(t, db)
	const group = "group whose responses are lost"
	enginetest.RetryAtOnce(t, e, "q")
	enginetest.PushTo(t, e, "q", "a", 3)
	first := enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "q", Group: group, Batch: 2})
	e.Release(t.Context(), first.LeaseID)

	l.Lose(group)
	p := enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "q", Group: group, Batch: 2})
	if l.Count() != 1 || formatPopped([]queentype.Popped{p}) != " q/a:01" {
		t.Fatalf("%d responses were lost; popped%s, want both messages", l.Count(), formatPopped([]queentype.Popped{p}))
	}
	l.Lose(group)
	a := e.Ack(t.Context(), []queentype.Ack{
		{TransactionID: p.Messages[0].TransactionID, PartitionID: p.PartitionID, LeaseID: p.LeaseID, Group: group, Status: queentype.AckCompleted},
		{TransactionID: p.Messages[1].TransactionID, PartitionID: p.PartitionID, LeaseID: p.LeaseID, Group: group, Status: queentype.AckFailed},
	})
	if l.Count() != 2 || a[0].Err != nil || a[1].Err != nil {
		t.Fatalf("%d responses were lost; %+v", l.Count(), a)
	}
	if n := enginetest.Query[int](t, db, `SELECT sum(failures) FROM retries`); n != 1 {
		t.Errorf("the failure counts %d times", n)
	}
	if p := enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "q", Group: group, Batch: 9}); formatPopped([]queentype.Popped{p}) != " q/a:12" {
		t.Errorf("popped%s", formatPopped([]queentype.Popped{p}))
	}
}

// The broker retries the creation itself, so the push does not report an unknown outcome.
func TestPartitionCreationSurvivesLostResponses(t *testing.T) {
	t.Parallel()
	l, db := enginetest.OpenThroughProxy(t)
	e := enginetest.Open(t, db)
	for lost, names := range [][]string{{"lost alone"}, {"lost with another", "another"}} {
		l.Lose(names[0])
		var msgs []queentype.Message
		for _, p := range names {
			msgs = append(msgs, queentype.Message{Queue: "q", Partition: p, ID: []byte("id"), Value: []byte("1")})
		}
		for i, p := range e.Push(t.Context(), msgs) {
			if p.Err != nil || p.Offset != 0 || p.Status != queentype.Queued {
				t.Errorf("pushed to %q: %+v", names[i], p)
			}
		}
		if got := l.Count(); got != lost+1 {
			t.Errorf("%d responses were lost, want %d", got, lost+1)
		}
	}
}
