//go:build long

package consume_test

import (
	"strings"
	"testing"

	"github.com/google/uuid"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

func TestAnAckSettlesOnlyItsOwnDelivery(t *testing.T) {
	t.Parallel()
	runForBothKinds(t, map[string]func(jobs){
		"no lease": ackNeedsItsLease, "repeated id": batchEndsBeforeARepeatedID, "autoAck": autoAckTakesRepeatedIDs,
		"canceled copy": canceledCopyIsNotInTheLease, "deleted ids": ackOfADeletedIDSettlesNoOtherJob,
	})
}

func ackNeedsItsLease(q jobs) {
	q.push("0", "ab")
	p := q.pop(1, "a1")
	p.LeaseID = uuid.Nil
	for _, id := range "ab" {
		err := q.settle(p, string(id), queentype.AckCompleted)
		q.wantErr(err, queentype.ErrInvalidRequest)
		q.Want(strings.Contains(err.Error(), "leaseId is missing"), true)
		tx := queentype.Transaction{Operations: []queentype.Operation{{Ack: ackOf(p, id, queentype.AckCompleted)}}}
		q.Want(enginetest.Transact(q.T, q.other, tx).Reason, queentype.RollbackBadRequest)
	}
	q.Want(q.outcomes("ab"), "[running: waiting:]")
}

func batchEndsBeforeARepeatedID(q jobs) {
	q.push("0", "ab")
	q.push("0", "ac")
	first := q.pop(9, "a1 b1")
	q.Must(q.settle(first, "ab", queentype.AckCompleted))
	second := q.pop(9, "a1 c1")
	for _, at := range []jobs{q, q.elsewhere()} {
		_ = at.settle(first, "ab", queentype.AckCompleted) // a resent ack may be refused
	}
	q.Must(q.settle(second, "a", queentype.AckDead), q.settle(second, "c", queentype.AckCompleted))
	q.Want(q.letters(), "[2:a:0:why]")
}

func autoAckTakesRepeatedIDs(q jobs) {
	q.push("0", "a")
	q.push("0", "a")
	r := q.popRequest(9)
	r.AutoAck = true
	var got []queentype.Popped
	for range 2 {
		batches, err := q.Pop(q.T.Context(), r)
		q.Must(err)
		got = append(got, batches...)
	}
	q.Want([]any{describe(got...), q.lag()[1]}, "[a1 a1 0]")
}

func canceledCopyIsNotInTheLease(q jobs) {
	q.push("0", "xa")
	q.push("0", "a")
	ref := q.ref("a")
	ref.Partition, ref.Offset = "0", new(int64(1))
	q.Must(enginetest.ErrorOf(q.CancelJob(q.T.Context(), ref)))
	for _, id := range []string{"x", "a"} {
		q.Must(q.elsewhere().settle(q.pop(9, id+"1"), id, queentype.AckDead))
	}
	q.Want(q.letters(), "[0:x:0:why 2:a:0:why]")
}

// The other broker can no longer tell which message an id names.
func ackOfADeletedIDSettlesNoOtherJob(q jobs) {
	q.push("0", "ab")
	p := q.pop(9, "a1 b1")
	q.trim(2)
	q.forgetIDs()
	q.wantErr(q.elsewhere().settle(p, "b", queentype.AckDead), queentype.ErrUnresolvable)
	q.Want(q.letters(), "[]")
	q.Must(q.settle(p, "ab", queentype.AckCompleted))
}
