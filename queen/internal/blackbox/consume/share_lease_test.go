//go:build long

package consume_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

func TestUnorderedGroup(t *testing.T) {
	t.Parallel()
	runCases(t, map[string]func(topic){
		"leases": singleLeases, "workers": concurrentWorkers, "failures": failures, "max deliveries": maxDeliveries,
		"repeated ids": repeatedIDs, "delay": delayedMessages, "transaction": ackInTransaction, "labels": popByLabel,
		"seek": seekAndDelete, "retention": retentionGroups, "hidden": hiddenRecords, "resent acks": resentAcks,
	})
}

// push stores one message per letter in a partition. The letter is its id and value.
func (q topic) push(partition, letters string) {
	for _, l := range letters {
		q.Must(q.Push(q.T.Context(), []queentype.Message{enginetest.Msg(q.name, partition, string(l), string(l))})[0].Err)
	}
}

func (q topic) popRequest(batch int) queentype.PopRequest {
	return queentype.PopRequest{Queue: q.name, Group: q.name, Batch: batch, Ordered: new(bool)}
}

// describe lists each message's value and delivery count, sorted.
func describe(batches ...queentype.Popped) string {
	var words []string
	for _, b := range batches {
		for _, m := range b.Messages {
			words = append(words, fmt.Sprint(string(m.Value), m.DeliveryCount))
		}
	}
	slices.Sort(words)
	return strings.Join(words, " ")
}

func (q topic) popWith(r queentype.PopRequest, want string) queentype.Popped {
	q.T.Helper()
	got, err := q.Pop(q.T.Context(), r)
	q.Must(err)
	q.Want(describe(got...), want)
	return append(got, queentype.Popped{})[0]
}

func (q topic) pop(batch int, want string) queentype.Popped {
	q.T.Helper()
	return q.popWith(q.popRequest(batch), want)
}

func ackOf(p queentype.Popped, id rune, status queentype.AckStatus) *queentype.Ack {
	a := &queentype.Ack{TransactionID: []byte(string(id)), PartitionID: p.PartitionID, LeaseID: p.LeaseID, Group: p.Group, Status: status}
	if status != queentype.AckCompleted {
		a.Reason = "why"
	}
	return a
}

func (q topic) settle(p queentype.Popped, ids string, status queentype.AckStatus) (err error) {
	var all []queentype.Ack
	for _, id := range ids {
		all = append(all, *ackOf(p, id, status))
	}
	for _, a := range q.Ack(q.T.Context(), all) {
		err = errors.Join(err, a.Err)
	}
	return err
}

func singleLeases(q topic) {
	ctx := q.T.Context()
	q.push("0", "abcde")
	first := q.pop(3, "a1 b1 c1")
	second := q.elsewhere().popWith(queentype.PopRequest{Queue: q.name, Partition: "0", Group: q.name}, "d1")
	q.Must(q.settle(first, "b", queentype.AckRetry), q.elsewhere().settle(first, "c", queentype.AckCompleted))
	q.wantErr(q.settle(second, "a", queentype.AckCompleted), queentype.ErrUnresolvable)
	q.wantErr(q.settle(first, "bc", queentype.AckCompleted), queentype.ErrLeaseLost)
	second.LeaseID = uuid.Nil
	q.wantErr(q.settle(second, "d", queentype.AckCompleted), queentype.ErrInvalidRequest)
	q.Want(q.lag(), "[unordered 4 2]")
	page, err := q.GroupPositions(ctx, queentype.PositionsQuery{Group: q.name})
	q.Must(err)
	for offset, want := range []string{"false true", "false false", "true false", "false true", "false false"} {
		q.Want(fmt.Sprint(page.Partitions[0].Status(int64(offset))), want)
	}

	q.Release(ctx, q.pop(9, "b2 e1").LeaseID)
	q.pop(9, "b2 e1")
	for _, by := range []time.Duration{time.Hour, time.Second} {
		x, err := q.other.Extend(ctx, first.LeaseID, by)
		q.Want([]any{err, x.Partitions, x.Until.Sub(enginetest.Query[time.Time](q.T, q.DB, `SELECT now()`)) > 30*time.Minute}, "[<nil> 1 true]")
	}
	q.expire()
	x, err := q.Extend(ctx, first.LeaseID, 0)
	q.Want([]any{err, x.Partitions}, "[<nil> 0]")
	q.wantErr(q.settle(first, "a", queentype.AckCompleted), queentype.ErrLeaseLost)
	q.pop(9, "a2 b3 d2 e2")
}

// A resent ack changes nothing, and does not fail the new acks in its batch.
func resentAcks(q topic) {
	q.push("0", "abcde")
	p := q.pop(9, "a1 b1 c1 d1 e1")
	q.Must(q.settle(p, "b", queentype.AckCompleted), q.settle(p, "d", queentype.AckRetry))
	next := q.pop(9, "d2")
	got := q.Ack(q.T.Context(), []queentype.Ack{
		*ackOf(p, 'a', queentype.AckCompleted), *ackOf(p, 'b', queentype.AckCompleted), *ackOf(p, 'c', queentype.AckDead), *ackOf(p, 'd', queentype.AckRetry),
	})
	q.Want([]queentype.Acked{got[0], got[2]}, []queentype.Acked{{}, {Dead: true}})
	q.Must(got[1].Err)
	q.wantErr(got[3].Err, queentype.ErrLeaseLost)

	// A transaction still applies all its acks or none.
	both := []queentype.Operation{{Ack: ackOf(p, 'a', queentype.AckCompleted)}, {Ack: ackOf(p, 'e', queentype.AckCompleted)}}
	q.Want(enginetest.Transact(q.T, q.Broker, queentype.Transaction{Operations: both}).Reason, "ack_rejected")
	q.Must(q.settle(next, "d", queentype.AckCompleted), q.settle(p, "e", queentype.AckCompleted))
	q.Want([]any{q.letters(), q.lag()}, "[[2:c:0:why] [unordered 0 0]]")
}

func concurrentWorkers(q topic) {
	results := make(chan []queentype.Popped, 8)
	start := func(n int, wait time.Duration) {
		r := q.popRequest(1)
		r.Wait = wait
		for range n {
			go func() {
				got, _ := q.Pop(q.T.Context(), r)
				results <- got
			}()
		}
	}
	collect := func(want string) (got []queentype.Popped) {
		for range strings.Fields(want) {
			got = append(got, <-results...)
		}
		q.Want(describe(got...), want)
		return got
	}
	q.push("0", "abcdefgh")
	start(8, 0)
	// Each ack is sent twice, and they share commits.
	acked := make(chan error, 16)
	for _, p := range slices.Repeat(collect("a1 b1 c1 d1 e1 f1 g1 h1"), 2) {
		go func() { acked <- q.settle(p, string(p.Messages[0].Value), queentype.AckCompleted) }()
	}
	for range cap(acked) {
		q.Must(<-acked)
	}
	q.Want(q.lag(), "[unordered 0 0]")
	start(3, time.Minute)
	q.pop(1, "")
	q.produce(3)
	collect("v01 v11 v21")
	q.push("0", "z")
	held := q.pop(1, "z1")
	start(1, time.Minute)
	q.pop(1, "")
	q.Must(q.settle(held, "z", queentype.AckRetry))
	q.Must(q.elsewhere().settle(collect("z2")[0], "z", queentype.AckRetry))
	r := q.popRequest(1)
	r.Lease, r.Wait = 50*time.Millisecond, time.Minute
	q.popWith(r, "z3")
	start(1, time.Minute)
	collect("z4")
}

func failures(q topic) {
	q.configure("retry_limit = 1, retry_delay_ms = 3600000")
	q.push("0", "ab")
	q.Must(q.settle(q.pop(1, "a1"), "a", queentype.AckRetry))
	q.Must(q.settle(q.pop(1, "a2"), "aa", queentype.AckFailed))
	q.Must(q.settle(q.pop(9, "b1"), "b", queentype.AckDead))
	q.pop(9, "")
	q.advance(24 * time.Hour)
	q.Want(q.Ack(q.T.Context(), []queentype.Ack{*ackOf(q.pop(9, "a3"), 'a', queentype.AckFailed)}), []queentype.Acked{{Dead: true}})

	q.configure("retry_limit = 0, dlq_disabled = true, dlq_after_retries_disabled = true")
	q.push("0", "cd")
	p := q.pop(9, "c1 d1")
	q.Must(q.settle(p, "c", queentype.AckFailed), q.settle(p, "d", queentype.AckDead))
	q.Want([]any{q.letters(), q.lag()}, "[[1:b:0:why 0:a:2:why 3:d:0:why] [unordered 0 0]]")
}

func maxDeliveries(q topic) {
	q.configure("max_deliveries = 2")
	q.push("0", "ab")
	q.pop(9, "a1 b1")
	q.expire()
	q.pop(9, "a2")
	q.expire()
	q.pop(9, "b2")
	q.Want(q.letters(), "[0:a:0:not completed after 2 deliveries; last error: its lease expired]")
}

func repeatedIDs(q topic) {
	q.push("0", "bcdb")
	q.configure("cumulative_ack = true")
	p := q.pop(9, "b1 c1 d1")
	last := q.pop(9, "b1")
	q.Must(q.settle(last, "b", queentype.AckCompleted), q.settle(p, "c", queentype.AckCompleted))
	q.expire()
	q.pop(9, "d2")
}

func delayedMessages(q topic) {
	q.configure("delay_seconds = 300")
	q.push("0", "a")
	q.Age()
	q.LogCache.InvalidateAll()
	q.push("0", "b")
	q.pop(9, "a1")
	q.pop(9, "")
}

func ackInTransaction(q topic) {
	q.push("0", "ab")
	p := q.pop(9, "a1 b1")
	ordered := q.popWith(queentype.PopRequest{Queue: q.name, Group: "a"}, "a1")
	transact := func(ops ...queentype.Operation) []any {
		out := enginetest.Transact(q.T, q.Broker, queentype.Transaction{Operations: append(ops, enginetest.PushOp(enginetest.Msg(q.name, "0", "", "r")))})
		return []any{out.Reason, out.Failed}
	}
	done, other := queentype.Operation{Ack: ackOf(p, 'a', queentype.AckCompleted)}, queentype.Operation{Ack: ackOf(ordered, 'a', queentype.AckDead)}
	q.Want(transact(done), "[ -1]")
	q.Want(transact(other, done), "[ack_rejected 1]")
	q.Want(transact(other, queentype.Operation{Ack: ackOf(p, 'b', queentype.AckRetry)}), "[ -1]")
	q.pop(9, "b2 r1 r1")
}

func popByLabel(q topic) {
	ordered := newTopic(q.StoredLog, q.other, q.name+"-ordered")
	q.push("0", "x")
	r := q.popRequest(9)
	r.FromEnd = true
	q.popWith(r, "")
	for _, each := range []topic{q, ordered} {
		each.configure("namespace = 'mixed'")
	}
	q.Exec(`UPDATE cluster SET catalog_version = catalog_version + 1`)
	q.push("0", "a")
	q.push("1", "b")
	ordered.push("0", "c")
	r = queentype.PopRequest{Namespace: "mixed", Group: q.name, Batch: 9, Partitions: 9, AutoAck: true}
	var got []queentype.Popped
	for range 3 {
		batches, err := q.Pop(q.T.Context(), r)
		q.Must(err)
		got = append(got, batches...)
	}
	q.Want([]any{describe(got...), q.lag(), ordered.lag()}, "[a1 b1 c1 [unordered 0 0] [ordered 0 0]]")
	r.Ordered = new(bool)
	q.wantErr(enginetest.ErrorOf(q.Pop(q.T.Context(), r)), queentype.ErrGroupType)
}

func seekAndDelete(q topic) {
	ctx, follow := q.T.Context(), queentype.PopRequest{Queue: q.name, Group: q.name}
	q.push("0", "ab")
	revoked := q.pop(1, "a1")
	q.Must(enginetest.ErrorOf(q.other.Seek(ctx, q.name, q.name, "", queentype.SeekTo{Start: true})))
	q.wantErr(q.settle(revoked, "a", queentype.AckCompleted), queentype.ErrLeaseLost)
	q.popWith(follow, "a1")
	q.wantErr(q.DeleteGroupOffsets(ctx, queentype.GroupDeletion{Group: q.name, Queue: q.name}), queentype.ErrGroupNotEmpty)
	for _, kind := range []string{"unordered", "ordered"} {
		q.expire()
		q.Must(q.other.DeleteGroupOffsets(ctx, queentype.GroupDeletion{Group: q.name, KeepSubscriptions: kind != "ordered"}))
		q.popWith(follow, "a1")
		q.Want(q.lag()[0], kind)
	}
	q.wantErr(enginetest.ErrorOf(q.Pop(ctx, q.popRequest(1))), queentype.ErrGroupType)
}

func retentionGroups(q topic) {
	q.configure("retention_groups = ARRAY[name], worker_groups = ARRAY[name]")
	q.push("0", "abcd")
	q.Must(q.settle(q.pop(3, "a1 b1 c1"), "ac", queentype.AckCompleted), q.Retention.RetainOnce(q.T.Context()))
	q.popWith(queentype.PopRequest{Queue: q.name, Batch: 9}, "b1 c1 d1")
}

func hiddenRecords(q topic) {
	q.begin("x")(false)
	end := q.begin("a")
	q.push("0", "b")
	q.pop(9, "")
	end(true)
	r := q.popRequest(9)
	r.MaxBytes = 1
	q.popWith(r, "a1")
	q.pop(9, "b1")
	q.Want(q.lag(), "[unordered 2 2]")
}
