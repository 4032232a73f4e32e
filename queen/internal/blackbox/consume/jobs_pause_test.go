//go:build long

package consume_test

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func (q topic) pause(paused bool) (changed bool) {
	q.T.Helper()
	changed, err := q.PauseGroup(q.T.Context(), q.name, q.name, paused)
	q.Must(err)
	return changed
}

// waitingPop starts a long poll, and returns a function that waits for its messages.
func (q jobs) waitingPop(r queentype.PopRequest) func() string {
	r.Wait = time.Minute
	result := make(chan string, 1)
	go func() {
		got, err := q.Pop(q.T.Context(), r)
		result <- fmt.Sprint(describe(got...), " ", err)
	}()
	q.await("the pop to wait", func() bool { return q.ReadySet.Waiting(r.Queue, r.Namespace) })
	return func() string { return <-result }
}

func TestPausingAndLimitingAGroup(t *testing.T) {
	t.Parallel()
	runForBothKinds(t, map[string]func(jobs){
		"pause": pausedGroup, "resume": resumeWakesPops, "by label": otherQueuesOfAPop, "limit": leaseLimit,
		"limit wakes": freedLeaseWakesPops, "limit set later": limitCountsEarlierLeases, "concurrent limit": concurrentPopsKeepTheLimit,
		"late extension": extensionThatCommitsLateCounts, "carried ack": carriedAckFreesTheLimit,
	})
}

func pausedGroup(q jobs) {
	q.push("0", "ab")
	p := q.pop(1, "a1")
	q.Want([]any{q.pause(true), q.elsewhere().pause(true)}, "[true false]")
	q.push("1", "c")
	q.Want(q.renewed(p), 1)
	carrying := q.popRequest(1)
	carrying.Partitions, carrying.Acks = 1, &queentype.PopAcks{Acks: []queentype.Ack{*ackOf(p, 'a', queentype.AckCompleted)}}
	q.popWith(carrying, "")
	q.Must(carrying.Acks.Results[0].Err, enginetest.ErrorOf(q.Seek(q.T.Context(), q.name, q.name, "1", queentype.SeekTo{Start: true})))
	named := q.popRequest(500)
	named.Partition = "1"
	for _, at := range []jobs{q, q.elsewhere()} {
		at.pop(9, "")
		at.popWith(named, "")
	}
	q.popWith(queentype.PopRequest{Queue: q.name, Partition: "1", Group: q.name + "-other", AutoAck: true}, "c1")

	count, err := q.elsewhere().CountQueue(q.T.Context(), q.name)
	q.Want([]any{count.Groups[0].Paused, count.Groups[0].Pending, count.Groups[1].Paused, err}, "[true 2 false <nil>]")
	q.Want([]any{q.elsewhere().pause(false), q.pause(false)}, "[true false]")
	q.pop(9, "b1 c1")
}

func resumeWakesPops(q jobs) {
	for i, resumer := range []jobs{q, q.elsewhere()} {
		id := string(rune('a' + i))
		q.pause(true)
		q.push(fmt.Sprint(i), id)
		received := q.waitingPop(q.popRequest(1))
		resumer.pause(false)
		q.Want(received(), id+"1 <nil>")
	}
}

func otherQueuesOfAPop(q jobs) {
	ctx := q.T.Context()
	for _, queue := range []string{q.name, q.name + "-limited", q.name + "-free"} {
		q.Must(enginetest.ErrorOf(q.Configure(ctx, queue, queentype.OptionsPatch{Merge: true, Namespace: &q.name})))
	}
	q.Must(enginetest.ErrorOf(q.Configure(ctx, q.name+"-limited", queentype.OptionsPatch{Merge: true, MaxLeased: new(1)})))
	q.pause(true)
	q.push("0", "p")
	for _, partition := range "123" {
		q.Must(q.Push(ctx, []queentype.Message{enginetest.Msg(q.name+"-limited", string(partition), "", "l"), enginetest.Msg(q.name+"-free", string(partition), "", "f")})[1].Err)
	}
	var all []queentype.Popped
	for more := true; more; {
		got, err := q.Pop(ctx, queentype.PopRequest{Namespace: q.name, Group: q.name, Batch: 9, Partitions: 2, Ordered: &q.ordered})
		q.Must(err)
		all, more = append(all, got...), len(got) > 0
	}
	q.Want(describe(all...), "f1 f1 f1 l1")
}

func leaseLimit(q jobs) {
	q.merge(queentype.OptionsPatch{MaxLeased: new(3), RetryDelayMs: new(hourMs)})
	q.push("0", "ab")
	first := q.pop(9, "a1 b1")
	q.push("1", "cdefgh")
	second := q.elsewhere().pop(9, "c1")
	q.pop(9, "")
	q.Must(q.elsewhere().settle(second, "c", queentype.AckCompleted), q.settle(first, "b", queentype.AckCompleted))
	second = q.pop(9, "d1 e1")
	enginetest.ExpireLease(q.T, q.Broker, second)
	q.Must(q.settle(first, "a", queentype.AckFailed)) // a retry that waits is not leased
	second = q.pop(9, "d2 e2 f1")
	q.Must(q.settle(second, "de", queentype.AckCompleted))
	q.cancel("f")
	q.merge(queentype.OptionsPatch{MaxLeased: new(1)})
	q.elsewhere().pop(9, "g1")
	q.popWith(queentype.PopRequest{Queue: q.name, Partition: "0", Group: q.name + "-other", Batch: 9}, "a1") // each group has its own
}

func freedLeaseWakesPops(q jobs) {
	q.merge(queentype.OptionsPatch{MaxLeased: new(1)})
	for i, acker := range []jobs{q, q.elsewhere()} {
		held, next := string(rune('a'+2*i)), string(rune('b'+2*i))
		q.push("0", held)
		p := q.pop(9, held+"1")
		q.push("1", next)
		r := q.popRequest(9)
		r.AutoAck = true
		received := q.waitingPop(r)
		q.Must(acker.settle(p, held, queentype.AckCompleted))
		q.Want(received(), next+"1 <nil>")
	}
}

func limitCountsEarlierLeases(q jobs) {
	q.merge(queentype.OptionsPatch{MaxLeased: new(2)})
	q.push("1", "x")
	q.Must(q.settle(q.pop(9, "x1"), "x", queentype.AckCompleted))
	q.merge(queentype.OptionsPatch{MaxLeased: new(0)})
	q.push("0", "abc")
	p := q.pop(9, "a1 b1 c1")
	q.merge(queentype.OptionsPatch{MaxLeased: new(2)})
	q.push("1", "de")
	q.elsewhere().pop(9, "")
	q.Must(q.settle(p, "ab", queentype.AckCompleted))
	q.pop(9, "d1")
}

// An ack for a part of a batch does not take the fast path, and must still precede the pop.
func carriedAckFreesTheLimit(q jobs) {
	q.merge(queentype.OptionsPatch{MaxLeased: new(2)})
	q.push("0", "abc")
	p := q.pop(9, "a1 b1")
	r := q.popRequest(9)
	r.Partitions, r.Acks = 1, &queentype.PopAcks{Acks: []queentype.Ack{*ackOf(p, 'a', queentype.AckCompleted)}}
	q.popWith(r, q.byKind("", "c1"))
}

// A lease is extended just before its end, and the commit takes until after it.
func extensionThatCommitsLateCounts(q jobs) {
	ctx := q.T.Context()
	q.merge(queentype.OptionsPatch{MaxLeased: new(1)})
	q.push("0", "a")
	p := q.pop(9, "a1")
	q.push("1", "b")
	q.Exec(`WITH c AS (UPDATE cursors SET lease_until = now() WHERE lease_id = $1) UPDATE share_ranges SET due_at = now() WHERE member = $1::text`, p.LeaseID)
	extension, err := q.Pool.Begin(ctx)
	q.Must(err)
	defer func() { _ = extension.Rollback(ctx) }()
	q.Must(enginetest.ErrorOf(extension.Exec(ctx, storetest.SQL(`
		WITH c AS (UPDATE cursors SET lease_until = now() + interval '1 hour' WHERE lease_id = $1),
		     r AS (UPDATE share_ranges SET due_at = now() + interval '1 hour' WHERE member = $1::text)
		SELECT share_lock($2, $3)`), p.LeaseID, p.PartitionID, q.name)))
	other := q.popRequest(9)
	other.Partition = "1"
	q.popWith(other, "")
	q.Must(extension.Commit(ctx))
	q.popWith(other, "")
	enginetest.ExpireLease(q.T, q.Broker, p)
	q.popWith(other, "b1")
}

func concurrentPopsKeepTheLimit(q jobs) {
	const limit, total = 3, 120
	ctx, queue := q.T.Context(), q.name+"-many"
	q.Must(enginetest.ErrorOf(q.Configure(ctx, queue, queentype.OptionsPatch{MaxLeased: new(limit)})))
	msgs := make([]queentype.Message, total)
	for i := range msgs {
		msgs[i] = enginetest.Msg(queue, fmt.Sprint(i%40), fmt.Sprint(i), "v")
	}
	q.Must(q.Push(ctx, msgs)[0].Err)
	var held, done atomic.Int64
	var workers sync.WaitGroup
	var ackedAt atomic.Pointer[time.Time] // a slow machine may take long, but must not stop
	ackedAt.Store(new(time.Now()))
	for i := range 8 {
		at := []jobs{q, q.elsewhere()}[i%2]
		workers.Go(func() {
			for done.Load() < total && time.Since(*ackedAt.Load()) < 2*time.Minute && !q.T.Failed() {
				got, err := at.Pop(ctx, queentype.PopRequest{Queue: queue, Batch: 1 + i, Partitions: 1 + i, Ordered: &q.ordered, Wait: 100 * time.Millisecond})
				var acks []queentype.Ack
				for _, p := range got {
					for _, m := range p.Messages {
						acks = append(acks, queentype.Ack{TransactionID: m.TransactionID, PartitionID: p.PartitionID, LeaseID: p.LeaseID, Status: queentype.AckCompleted})
					}
				}
				if n := held.Add(int64(len(acks))); n > limit || err != nil {
					q.T.Errorf("%d messages are leased; error %v", n, err)
				}
				if len(acks) > 0 {
					_, _ = at.Extend(ctx, acks[0].LeaseID, 0) // keeps the lease for a round trip
					held.Add(-int64(len(acks)))
					for _, acked := range at.Ack(ctx, acks) {
						if acked.Err != nil {
							q.T.Errorf("ack: %v", acked.Err)
						}
					}
					done.Add(int64(len(acks)))
					ackedAt.Store(new(time.Now()))
				}
			}
		})
	}
	workers.Wait()
	q.Want(done.Load(), total)
}

func TestPausingAndLimitingAShareGroup(t *testing.T) {
	t.Parallel()
	runCases(t, map[string]func(topic){"pause and limit": func(q topic) {
		q.produce(6)
		q.Want(q.fetch("m", 1), "0-0x1 b5")
		q.elsewhere().pause(true)
		q.Must(q.ack("m", acks(0, 0, queentype.ShareRelease)))
		q.Want([]any{q.fetch("m", 9), q.elsewhere().fetch("n", 9)}, "[ ]")
		q.merge(queentype.OptionsPatch{MaxLeased: new(3)})
		q.pause(false)
		wholeBatches := q.request("m", 9)
		wholeBatches.RecordLimit = false
		q.Want([]any{q.send(wholeBatches), q.elsewhere().fetch("n", 9)}, "[0-0x2 1-2x1 b5 ]")
		q.Must(q.ack("m", acks(0, 1, queentype.ShareAccept)))
		q.Want(q.elsewhere().fetch("n", 9), "3-4x1 b5")
	}})
}
