//go:build long

package consume_test

import (
	"bytes"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/queen/internal/delivery"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

const slowGroup = "slow-group"

// slowBroker is a broker that can hold back one response from PostgreSQL.
type slowBroker struct {
	*enginetest.Broker
	hold atomic.Pointer[func()]
}

func openSlow(t *testing.T) *slowBroker {
	e := &slowBroker{}
	e.Broker = enginetest.Open(t, storetest.Intercept(t, storetest.Isolated(t), func(request []byte) bool {
		if bytes.Contains(request, []byte(slowGroup)) {
			if hold := e.hold.Swap(nil); hold != nil {
				(*hold)()
			}
		}
		return true
	}))
	return e
}

// overtake runs meanwhile while slow waits for the response to its first query about slowGroup.
func (e *slowBroker) overtake(t *testing.T, slow func() error, meanwhile func()) {
	t.Helper()
	held, resume, done := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	release := sync.OnceFunc(func() { close(resume) })
	defer release()
	hold := func() { close(held); <-resume }
	e.hold.Store(&hold)
	go func() { done <- slow() }()
	select {
	case <-held:
	case err := <-done:
		t.Fatalf("no response was delayed: %v", err)
	}
	meanwhile()
	release()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
}

// enter pins the set of a request until the test ends.
func (e *slowBroker) enter(t *testing.T, r queentype.PopRequest) *delivery.PopSet {
	t.Helper()
	s, err := e.ReadySet.Enter(r)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { e.ReadySet.Leave(s) })
	return s
}

// scanner returns a function that scans for a request's set.
func (e *slowBroker) scanner(t *testing.T, r queentype.PopRequest) func() error {
	s := e.enter(t, r)
	return func() error { return delivery.Scan(t.Context(), e.Delivery, []*delivery.PopSet{s}) }
}

func (e *slowBroker) deleteGroup(t *testing.T) {
	t.Helper()
	if err := e.DeleteGroupOffsets(t.Context(), queentype.GroupDeletion{Group: slowGroup, Queue: "q"}); err != nil {
		t.Fatal(err)
	}
}

func (e *slowBroker) wantPop(t *testing.T, r queentype.PopRequest, id string) queentype.Popped {
	t.Helper()
	got := enginetest.PopBatch(t, e.Broker, r)
	if len(got.Messages) != 1 || string(got.Messages[0].TransactionID) != id {
		t.Fatalf("popped %d messages, want only %q", len(got.Messages), id)
	}
	return got
}

func TestASlowResponseDoesNotHideTheDeletionOfAGroup(t *testing.T) {
	t.Parallel()
	ordered, unordered := true, false
	r := queentype.PopRequest{Queue: "q", Group: slowGroup, Lease: time.Hour, Ordered: &ordered}
	t.Run("scan", func(t *testing.T) {
		t.Parallel()
		e := openSlow(t)
		enginetest.PushOne(t, e.Broker, "q", "a")
		enginetest.AckAll(t, e.Broker, e.wantPop(t, r, "a"), queentype.AckCompleted)
		e.overtake(t, e.scanner(t, r), func() { e.deleteGroup(t) })
		e.wantPop(t, r, "a")
	})
	t.Run("subscription", func(t *testing.T) {
		t.Parallel()
		e := openSlow(t)
		enginetest.CreateTopic(t, e.Broker, "q", 1)
		enginetest.PopBatch(t, e.Broker, r)
		e.overtake(t, e.scanner(t, r), func() { e.deleteGroup(t) })
		enginetest.PopBatch(t, e.Broker, r)
		e.deleteGroup(t) // fails unless the pop has subscribed again
	})
	t.Run("conflict", func(t *testing.T) {
		t.Parallel()
		e := openSlow(t)
		enginetest.CreateTopic(t, e.Broker, "q", 1)
		enginetest.PopBatch(t, e.Broker, queentype.PopRequest{Queue: "q", Group: slowGroup, Ordered: &unordered})
		s := e.enter(t, r)
		var arrived time.Time // of a pop that follows the deletion
		e.overtake(t, e.scanner(t, r), func() { e.deleteGroup(t); arrived = time.Now() })
		if err := delivery.CheckKind(e.Delivery, t.Context(), s, arrived); err != nil {
			t.Error(err)
		}
	})
}

// A query finds a partition leased, and the lease ends while the response is in transit.
func TestASlowResponseDoesNotBringAnEndedLeaseBack(t *testing.T) {
	t.Parallel()
	r := queentype.PopRequest{Queue: "q", Group: slowGroup, Lease: time.Hour}
	queries := map[string]func(*testing.T, *slowBroker) func() error{
		"scan": func(t *testing.T, e *slowBroker) func() error { return e.scanner(t, r) },
		"claim": func(t *testing.T, e *slowBroker) func() error {
			s, large := e.enter(t, r), r
			large.Batch, large.Partitions, large.MaxBytes = 1000, 1, 1<<20 // too large for the fast path
			return func() error {
				_, err := delivery.Claim(t.Context(), e.Delivery, &large, s, e.ReadySet.QueuesOf(s)[0].CachedPartitions())
				return err
			}
		},
	}
	// Each ends the lease on "a", and returns the id of the next message.
	endings := map[string]func(*testing.T, *slowBroker, queentype.Popped) string{
		"ack": func(t *testing.T, e *slowBroker, leased queentype.Popped) string {
			enginetest.AckAll(t, e.Broker, leased, queentype.AckCompleted)
			return "b"
		},
		"release": func(t *testing.T, e *slowBroker, leased queentype.Popped) string {
			e.Release(t.Context(), leased.LeaseID)
			return "a"
		},
		"seek": func(t *testing.T, e *slowBroker, _ queentype.Popped) string {
			if _, err := e.Seek(t.Context(), slowGroup, "q", "", queentype.SeekTo{End: true}); err != nil {
				t.Fatal(err)
			}
			enginetest.PopBatch(t, e.Broker, r) // finds nothing, so the partition is no longer ready
			return "b"
		},
	}
	for name, query := range queries {
		for ending, end := range endings {
			t.Run(name+"/"+ending, func(t *testing.T) {
				t.Parallel()
				e := openSlow(t)
				enginetest.PushOne(t, e.Broker, "q", "a")
				if err := e.scanner(t, r)(); err != nil {
					t.Fatal(err)
				}
				e.ReadySet.Take(e.enter(t, r), 1)
				named := r
				named.Partition = queentype.DefaultPartition // so that only the slow response tells r's set of the lease
				leased := e.wantPop(t, named, "a")
				var next string
				e.overtake(t, query(t, e), func() { next = end(t, e, leased) })
				if next == "b" {
					enginetest.PushOne(t, e.Broker, "q", next)
				}
				e.wantPop(t, r, next)
			})
		}
	}
}
