package consume_test

import (
	"testing"

	"github.com/google/uuid"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/store/storetest"
)

// A transaction whose ack settles nothing is rolled back, also if the ack names no lease.
//
//tier:gate
func TestTransactionWithoutALeaseID(t *testing.T) {
	t.Parallel()
	ordered := func(run func(jobs)) func(topic) { return func(q topic) { run(jobs{q, true}) } }
	runCases(t, map[string]func(topic){
		"resent": ordered(resentWithoutLease), "canceled": ordered(canceledWithoutLease), "returned": ordered(returnedWithoutLease),
		"expired": ordered(expiredWithoutLease), "copies": ordered(copiesWithoutLease), "concurrent": ordered(concurrentWithoutLease),
		"unordered": unorderedWithoutLease,
	})
}

// withoutLease returns a transaction that acknowledges a job and pushes its result.
func (q jobs) withoutLease(p queen.Popped, id rune, status queen.AckStatus) queen.Transaction {
	p.LeaseID = uuid.Nil
	return queen.Transaction{Operations: []queen.Operation{
		{Ack: ackOf(p, id, status)}, enginetest.PushOp(enginetest.Msg(q.name+"-results", "p", "", string(id))),
	}}
}

// commits returns how many of three equal transactions commit. They alternate between the brokers.
func (q jobs) commits(p queen.Popped, id rune, status queen.AckStatus) (n int) {
	q.T.Helper()
	for _, b := range []*enginetest.Broker{q.Broker, q.other, q.Broker} {
		got := enginetest.Transact(q.T, b, q.withoutLease(p, id, status))
		if got.Err == nil {
			n++
		} else {
			q.Want(got.Reason, queen.RollbackAckRejected)
		}
	}
	return n
}

func (q jobs) results() (ids string) {
	for _, m := range enginetest.FetchAll(q.T, q.Broker, q.name+"-results", "p") {
		ids += string(m.Value)
	}
	return ids
}

func resentWithoutLease(q jobs) {
	q.push("0", "abcdef")
	p := q.pop(4, "a1 b1 c1 d1")
	q.Want([]int{q.commits(p, 'b', queen.AckCompleted), q.commits(p, 'c', queen.AckDead)}, "[1 1]")
	q.Want([]int{q.commits(p, 'b', queen.AckFailed), q.commits(p, 'c', queen.AckCompleted)}, "[0 0]")
	q.Want(q.commits(p, 'f', queen.AckCompleted), 1) // it was never delivered
	q.Want([]int{q.commits(p, 'a', queen.AckCompleted), q.commits(p, 'd', queen.AckCompleted)}, "[1 1]")
	q.Want(q.results(), "bcfad")
	q.pop(9, "e1")
}

func canceledWithoutLease(q jobs) {
	q.push("0", "abcd")
	p := q.pop(3, "a1 b1 c1")
	q.Want([]any{q.cancel("b"), q.cancel("d")}, "[running>finished waiting>finished]")
	q.wantErr(enginetest.Transact(q.T, q.other, q.withoutLease(p, 'b', queen.AckCompleted)).Err, queen.ErrJobCanceled)
	q.cancel("a")
	for _, id := range "abd" {
		q.Want(q.commits(p, id, queen.AckCompleted), 0)
	}
	q.Want([]any{q.commits(p, 'c', queen.AckCompleted), q.results()}, "[1 c]")
}

// The first ack ends the lease, and each other message of the batch takes one late ack.
func returnedWithoutLease(q jobs) {
	q.push("0", "abcd")
	p := q.pop(3, "a1 b1 c1")
	q.Want([]int{q.commits(p, 'b', queen.AckFailed), q.commits(p, 'a', queen.AckRetry), q.commits(p, 'c', queen.AckPostpone)}, "[1 1 1]")
	q.Want([]any{q.commits(p, 'd', queen.AckRetry), q.results(), q.states("b")}, "[0 bac b:retrying:1/1:why]")
}

func expiredWithoutLease(q jobs) {
	q.push("0", "abc")
	p := q.pop(9, "a1 b1 c1")
	enginetest.ExpireLease(q.T, q.Broker, p)
	q.Want([]int{q.commits(p, 'b', queen.AckCompleted), q.commits(p, 'c', queen.AckCompleted)}, "[1 1]")
	q.Want(q.results(), "bc")
	q.pop(9, "a2")
}

func copiesWithoutLease(q jobs) {
	q.merge(queen.OptionsPatch{DedupWindowSeconds: new(0)})
	q.push("0", "ab")
	q.push("0", "b")
	p := q.pop(9, "a1 b1 b1")
	q.Want([]any{q.commits(p, 'b', queen.AckCompleted), q.results()}, "[2 bb]")
}

// Another ack of the job commits while the transaction waits for the cursor.
func concurrentWithoutLease(q jobs) {
	ctx := q.T.Context()
	q.push("0", "ab")
	p := q.pop(9, "a1 b1")
	other, err := storetest.Pool(q.T, q.DB).Begin(ctx)
	q.Must(err)
	defer func() { _ = other.Rollback(ctx) }()
	acks := []map[string]any{{"group": q.name, "partition": p.PartitionID, "offsets": []int{1}, "outcomes": []string{"completed"}, "consumer": true}}
	q.Must(enginetest.ErrorOf(other.Exec(ctx, storetest.SQL(`SELECT acks_apply($1, 9)`), acks)))
	var got queen.Transacted
	done := make(chan error, 1)
	go func() {
		var err error
		got, err = q.Transact(ctx, q.withoutLease(p, 'b', queen.AckCompleted))
		done <- err
	}()
	q.UntilBlocked(q.T)
	q.Must(other.Commit(ctx), <-done)
	q.Want(got.Reason, queen.RollbackAckRejected)
}

func unorderedWithoutLease(t topic) {
	q := jobs{t, false}
	q.push("0", "ab")
	p := q.pop(9, "a1 b1")
	q.Want([]any{q.commits(p, 'b', queen.AckCompleted), q.states("b")}, "[0 b:running:1/0]")
}
