//go:build long

package consume_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// These tests keep the right results of sequences that once lost messages. Package deliverymodel
// searches for more.

// pair is two brokers with a queue and a group.
type pair struct {
	*testing.T
	a, b         enginetest.StoredLog
	queue, group string
	unordered    bool
}

// openPair opens new brokers, with the queue "q" and the group "g".
func openPair(t *testing.T) *pair {
	t.Parallel()
	db := storetest.Isolated(t)
	return &pair{T: t, a: enginetest.OpenStoredLog(t, db), b: enginetest.OpenStoredLog(t, storetest.Open(t, db)), queue: "q", group: "g"}
}

// renamed returns the same brokers for a subtest, with a new queue and a new group.
func (p *pair) renamed(t *testing.T) *pair {
	n := topicCount.Add(1)
	sub := &pair{T: t, a: p.a, b: p.b, queue: fmt.Sprint("q", n), group: fmt.Sprint("g", n)}
	sub.a.T, sub.b.T = t, t
	return sub
}

// forEachPair runs a test with each kind of HTTP group, each time on new brokers. change is at a, or at the other broker.
func forEachPair(t *testing.T, test func(p *pair, change enginetest.StoredLog)) {
	t.Parallel()
	runVariants(t, openPair, test)
}

// onOnePair is forEachPair for a test that touches only its own queue and group, so that its runs can share the brokers.
func onOnePair(t *testing.T, test func(p *pair, change enginetest.StoredLog)) {
	runVariants(t, openPair(t).renamed, test)
}

func runVariants(t *testing.T, open func(*testing.T) *pair, test func(p *pair, change enginetest.StoredLog)) {
	for _, kind := range []string{"ordered", "unordered"} {
		for _, at := range []string{"same broker", "other broker"} {
			t.Run(kind+"/"+at, func(t *testing.T) {
				p := open(t)
				p.unordered = kind == "unordered"
				test(p, map[string]enginetest.StoredLog{"same broker": p.a, "other broker": p.b}[at])
			})
		}
	}
}

func (p *pair) configure(at enginetest.StoredLog, patch queentype.OptionsPatch) {
	p.Helper()
	patch.Merge, patch.Order = true, new(queentype.OrderOf(p.unordered, false))
	at.Must(enginetest.ErrorOf(at.Configure(p.Context(), p.queue, patch)))
}

func (p *pair) push(at enginetest.StoredLog, partition string, ids ...string) {
	p.Helper()
	for _, id := range ids {
		at.Must(at.Push(p.Context(), []queentype.Message{enginetest.Msg(p.queue, partition, id, "1")})[0].Err)
	}
}

func idsOf(batches []queentype.Popped) string {
	var ids []string
	for _, b := range batches {
		for _, m := range b.Messages {
			ids = append(ids, string(m.TransactionID))
		}
	}
	return strings.Join(ids, " ")
}

// take pops and completes all messages at broker a, and compares their ids.
func (p *pair) take(r queentype.PopRequest, want string) {
	p.Helper()
	r.Batch, r.Partitions, r.AutoAck = 100, 10, true
	if r.Namespace == "" {
		r.Queue = p.queue
	}
	if r.Group == "" {
		r.Group = p.group
	}
	if got := idsOf(popAll(p.T, p.a.Broker, r)); got != want {
		p.Fatalf("group %s popped %q, want %q", r.Group, got, want)
	}
}

func (p *pair) complete(at enginetest.StoredLog, batch queentype.Popped, id string) error {
	return at.Ack(p.Context(), []queentype.Ack{{
		TransactionID: []byte(id), PartitionID: batch.PartitionID, LeaseID: batch.LeaseID, Group: p.group, Status: queentype.AckCompleted,
	}})[0].Err
}

func (p *pair) seek(at enginetest.StoredLog, to queentype.SeekTo) {
	p.Helper()
	at.Must(enginetest.ErrorOf(at.Seek(p.Context(), p.group, p.queue, "", to)))
}

func (p *pair) deleteGroup(at enginetest.StoredLog) {
	p.Helper()
	at.Must(at.DeleteGroupOffsets(p.Context(), queentype.GroupDeletion{Group: p.group, Queue: p.queue}))
}

// waitForNew starts a pop for new messages at broker a, and returns once it waits.
func (p *pair) waitForNew() (result func() string) {
	got := make(chan string, 1)
	go func() {
		batches, err := p.a.Pop(p.Context(), queentype.PopRequest{Queue: p.queue, Group: p.group, Batch: 100, FromEnd: true, AutoAck: true, Wait: time.Minute})
		got <- strings.TrimSuffix(fmt.Sprint(idsOf(batches), " ", err), " <nil>")
	}()
	for waiting := false; !waiting && len(got) == 0; runtime.Gosched() {
		p.a.ReadySet.Lock()
		for _, s := range p.a.ReadySet.Sets() {
			waiting = waiting || s.Waiters() > 0
		}
		p.a.ReadySet.Unlock()
	}
	return func() string { return <-got }
}

var newOnly = queentype.PopRequest{FromEnd: true}

func TestAResentAckDoesNotSettleALaterCopyOfItsID(t *testing.T) {
	onOnePair(t, func(p *pair, change enginetest.StoredLog) {
		p.configure(p.a, queentype.OptionsPatch{DedupWindowSeconds: new(0)})
		p.push(p.a, "p", "x", "y", "x")
		batch := enginetest.PopBatch(p.T, p.a.Broker, queentype.PopRequest{Queue: p.queue, Group: p.group, Batch: 2})
		p.a.Must(p.complete(p.a, batch, "x"))
		withoutLease := queentype.Popped{PartitionID: batch.PartitionID}
		_ = p.complete(change, batch, "x") // a repeat may succeed or not
		_ = p.complete(change, withoutLease, "x")
		p.a.Must(p.complete(p.a, batch, "y"))
		_ = p.complete(change, withoutLease, "x")
		p.take(queentype.PopRequest{}, "x")
	})
}

func TestAnAckOutsideItsLeaseIsRefused(t *testing.T) {
	onOnePair(t, func(p *pair, change enginetest.StoredLog) {
		p.configure(p.a, queentype.OptionsPatch{})
		p.push(p.a, "p", "a", "b", "c")
		batch := enginetest.PopBatch(p.T, p.a.Broker, queentype.PopRequest{Queue: p.queue, Group: p.group, Batch: 1})
		ack := func(id string) queentype.Ack {
			return queentype.Ack{TransactionID: []byte(id), PartitionID: batch.PartitionID, LeaseID: batch.LeaseID, Group: p.group, Status: queentype.AckCompleted}
		}
		if got := enginetest.Transact(p, change.Broker, queentype.Transaction{Operations: []queentype.Operation{{Ack: new(ack("c"))}}}); got.Reason != queentype.RollbackAckRejected {
			p.Errorf("in a transaction: %+v, want a rollback", got)
		}
		// A broker that resolves ids wrongly must not get past SQL either.
		beyond := store.CursorAck{
			Group: p.group, Partition: batch.PartitionID, Lease: batch.LeaseID, Offsets: []int64{0, 1}, Outcomes: make([]store.Outcome, 2), FromConsumer: true,
		}
		general, err := change.DB.Ack(p.Context(), uuid.New(), []store.CursorAck{beyond})
		p.a.Must(err)
		fast, err := change.DB.DeliverFast(p.Context(), uuid.New(), []store.RangeAck{*beyond.Range()}, nil)
		p.a.Must(err)
		if !errors.Is(general[0].Err, store.ErrLeaseLost) || fast.Acks[0] != nil {
			p.Errorf("SQL took offsets beyond the lease: %+v, and on the fast path %+v", general[0], fast.Acks[0])
		}
		if got := change.Ack(p.Context(), []queentype.Ack{ack("c"), ack("a")}); !errors.Is(got[0].Err, queentype.ErrUnresolvable) || got[1].Err != nil {
			p.Errorf("acks of c and a: %v, want only c to be unresolvable", got)
		}
		p.take(queentype.PopRequest{}, "b c")
	})
}

func TestADeletedGroupStartsWhereItsNextPopAsks(t *testing.T) {
	onOnePair(t, func(p *pair, change enginetest.StoredLog) {
		p.configure(p.a, queentype.OptionsPatch{})
		for _, kind := range []*bool{nil, new(!p.unordered)} {
			id := fmt.Sprint(kind != nil)
			p.push(p.a, "p", "old-"+id)
			popAll(p.T, p.a.Broker, queentype.PopRequest{Queue: p.queue, Group: p.group, Batch: 100, Ordered: kind, AutoAck: true})
			p.take(queentype.PopRequest{FromEnd: true, Ordered: kind}, "")
			p.deleteGroup(change)
			p.take(queentype.PopRequest{FromEnd: true, Ordered: kind}, "")
			p.push(p.a, "p", "1-"+id, "2-"+id)
			p.take(queentype.PopRequest{FromEnd: true, Ordered: kind}, "1-"+id+" 2-"+id)
		}
		p.deleteGroup(change)
		p.take(queentype.PopRequest{}, "old-false 1-false 2-false old-true 1-true 2-true")
	})
}

func TestAWaitingPopGetsTheFirstMessageAfterADeletion(t *testing.T) {
	onOnePair(t, func(p *pair, change enginetest.StoredLog) {
		p.configure(p.a, queentype.OptionsPatch{})
		p.push(p.a, "p", "old")
		result := p.waitForNew()
		p.deleteGroup(change)
		p.push(change, "p", "after the group")
		p.a.Want(result(), "after the group")

		result = p.waitForNew()
		change.Must(enginetest.ErrorOf(change.DeleteQueue(p.Context(), queentype.QueueRef{Name: p.queue})))
		p.push(change, "p", "after the queue")
		p.a.Want(result(), "after the queue")
	})
}

func TestAGroupThatASeekCreatedGetsNewPartitions(t *testing.T) {
	onOnePair(t, func(p *pair, change enginetest.StoredLog) {
		p.configure(p.a, queentype.OptionsPatch{})
		p.push(p.a, "p", "old")
		p.seek(change, queentype.SeekTo{End: true})
		p.push(p.a, "later", "1")
		p.a.Want(enginetest.DepthOf(p.T, p.a.Broker, p.queue, new(p.group)), " p=0 later=1")
		if !p.unordered && change == p.b {
			p.a.Exec(`DELETE FROM subscriptions WHERE group_name = $1`, p.group) // as 0.3.0 left it
		}
		p.take(newOnly, "1")
	})
}

func TestAGroupIsNewInARecreatedQueue(t *testing.T) {
	onOnePair(t, func(p *pair, change enginetest.StoredLog) {
		p.configure(p.a, queentype.OptionsPatch{})
		p.take(newOnly, "")
		change.Must(enginetest.ErrorOf(change.DeleteQueue(p.Context(), queentype.QueueRef{Name: p.queue})))
		p.configure(change, queentype.OptionsPatch{})
		p.push(change, "p", "old")
		p.take(newOnly, "")
		p.push(change, "p", "1")
		p.take(newOnly, "1")
	})
}

func TestAPopForNewMessagesGetsTheFirstOnesOfALaterQueue(t *testing.T) {
	brokers := openPair(t)
	run := func(what, want string, meanwhile func(*pair, queentype.PopRequest)) {
		for _, name := range []string{"by name", "by label"} {
			t.Run(name+"/"+what, func(t *testing.T) {
				p := brokers.renamed(t)
				namespace := "of-" + p.queue
				r := queentype.PopRequest{Queue: p.queue, Group: p.group, FromEnd: true}
				if name == "by label" {
					r.Queue, r.Namespace = "", namespace
				}
				popAll(t, p.b.Broker, r)
				meanwhile(p, r)
				p.configure(p.a, queentype.OptionsPatch{Namespace: &namespace})
				p.push(p.a, "p", "1")
				p.take(r, want)
				p.deleteGroup(p.b)
				p.take(r, "")
			})
		}
	}
	run("at any broker", "1", func(*pair, queentype.PopRequest) {})
	run("deleted", "", func(p *pair, _ queentype.PopRequest) {
		p.a.Must(p.a.DeleteGroupOffsets(p.Context(), queentype.GroupDeletion{Group: p.group}))
	})
	run("renewed", "1", func(p *pair, r queentype.PopRequest) {
		storetest.NewClock(p.T, p.a.DB).Advance(7 * 24 * time.Hour)
		popAll(p.T, p.b.Broker, r)
		p.a.Want(p.a.Count(`pending_subscriptions WHERE group_name = '`+p.group+`' AND expires_at > now() + interval '7 days'`), 1)
	})
	run("expired", "", func(p *pair, _ queentype.PopRequest) { storetest.NewClock(p.T, p.a.DB).Advance(9 * 24 * time.Hour) })
}

func TestASeekResetsFailureCounts(t *testing.T) {
	onOnePair(t, func(p *pair, change enginetest.StoredLog) {
		p.configure(p.a, queentype.OptionsPatch{RetryLimit: new(1)})
		p.push(p.a, "p", "1")
		for range 2 {
			enginetest.AckAll(p.T, p.a.Broker, enginetest.PopBatch(p.T, p.a.Broker, queentype.PopRequest{Queue: p.queue, Group: p.group}), queentype.AckFailed)
			p.seek(change, queentype.SeekTo{Start: true})
		}
		p.a.Want(p.a.Count("dead_letters"), 0)
	})
}

// Retention visits all queues, so each run needs a database of its own.
func TestRetentionRespectsASeekAfterItHasChosen(t *testing.T) {
	forEachPair(t, func(p *pair, change enginetest.StoredLog) {
		p.configure(p.a, queentype.OptionsPatch{DeleteCompleted: new(true), WorkerGroups: &[]string{p.group}})
		p.push(p.a, "p", "1", "2")
		p.take(queentype.PopRequest{}, "1 2")
		var sought atomic.Bool
		sweeper := enginetest.OpenStoredLog(p.T, storetest.Intercept(p.T, p.a.DB, func(request []byte) bool {
			if enginetest.ChoosesRetention(request) && sought.CompareAndSwap(false, true) {
				if got, err := change.Seek(context.Background(), p.group, p.queue, "", queentype.SeekTo{Start: true}); err != nil || got[0].Offset != 0 {
					p.Errorf("seek: %+v, %v", got, err)
				}
			}
			return true
		}))
		sweeper.Must(sweeper.Retention.RetainOnce(p.Context()))
		p.take(queentype.PopRequest{}, "1 2")
	})
}

func TestAWaitingPopDoesNotRepeatWhatItsDeletedGroupHasCompleted(t *testing.T) {
	onOnePair(t, func(p *pair, change enginetest.StoredLog) {
		p.configure(p.a, queentype.OptionsPatch{})
		p.push(p.a, "p", "old")
		result := p.waitForNew()
		p.a.ReadySet.Lock() // keeps the waiting pop from taking the message itself
		unlock := sync.OnceFunc(p.a.ReadySet.Unlock)
		defer unlock()
		p.push(p.b, "p", "completed")
		p.a.Want(idsOf(popAll(p.T, p.b.Broker, queentype.PopRequest{Queue: p.queue, Group: p.group, AutoAck: true})), "completed")
		p.deleteGroup(p.b)
		unlock()
		p.push(change, "p", "new")
		p.a.Want(result(), "new")
	})
}

func TestDeletingAGroupFromOneQueueKeepsItsStartInOthers(t *testing.T) {
	p := openPair(t)
	r := queentype.PopRequest{Namespace: "n", Group: p.group, FromEnd: true}
	p.take(r, "")
	p.configure(p.a, queentype.OptionsPatch{Namespace: new("n")})
	p.push(p.a, "p", "completed")
	p.take(r, "completed")
	p.b.Must(enginetest.ErrorOf(p.b.Configure(t.Context(), "later", queentype.OptionsPatch{Namespace: new("n")})))
	enginetest.PushOne(t, p.b.Broker, "later", "first")
	p.deleteGroup(p.b)
	p.take(r, "first")
	p.take(r, "")
}

func TestBusyPopsByLabelCheckTheirOtherQueuesOnlyAtIntervals(t *testing.T) {
	p := openPair(t)
	r := queentype.PopRequest{Namespace: "n", Group: p.group, Batch: 1, AutoAck: true}
	p.a.ReadySet.DisableBackgroundScans() // they check the subscriptions too
	p.configure(p.a, queentype.OptionsPatch{Namespace: new("n")})
	p.push(p.a, "p", "1", "2", "3", "4")
	p.a.Want(idsOf(popAll(t, p.a.Broker, r)), "1")
	p.b.Must(enginetest.ErrorOf(p.b.Configure(t.Context(), "later", queentype.OptionsPatch{Namespace: new("n")})))
	for i, next := range []time.Duration{time.Hour, 0} {
		p.a.ReadySet.SetNextChecks(time.Now().Add(next))
		p.a.Want(len(popAll(t, p.a.Broker, r)), 1)
		p.a.Want(p.a.Count("subscriptions"), i+1)
	}
}
