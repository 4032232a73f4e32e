//go:build long

package consume_test

import (
	"fmt"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

func TestEndingAllHolds(t *testing.T) {
	t.Parallel()
	runForBothKinds(t, map[string]func(jobs){"in steps": holdsEndInSteps, "the ack": ackReportsTheHold})
	runCases(t, map[string]func(topic){"the next job of a key": cancelSparesTheNextJob})
}

func (q topic) endHolds(cancel bool, between func()) []int {
	return q.changeAll(queentype.JobAction{State: queentype.JobHeld, Cancel: cancel}, between)
}

func holdsEndInSteps(q jobs) {
	q.holdMany(270)
	q.push("1", "a")
	q.Must(q.settle(q.pop(9, "a1"), "a", queentype.AckFailed))
	q.Want(q.endHolds(false, func() {}), "[250 21]")
	q.Want(q.listed(queentype.JobHeld), "")
	for left := 271; left > 0; {
		batch := enginetest.PopBatch(q.T, q.Broker, queentype.PopRequest{Queue: q.name, Group: q.name, Batch: 300})
		if len(batch.Messages) == 0 {
			q.T.Fatalf("%d retried jobs were not delivered", left)
		}
		enginetest.AckAll(q.T, q.Broker, batch, queentype.AckFailed)
		left -= len(batch.Messages)
	}
	q.Want(q.endHolds(true, func() {}), "[250 21]")
	q.wantPending(0)
	q.Want(q.outcomes("a"), "[finished:canceled]")
	q.Want(q.endHolds(true, nil), "[0]")
}

func ackReportsTheHold(q jobs) {
	q.holdAtOnce()
	q.push("0", "abc")
	p := q.pop(9, "a1 b1 c1")
	got := q.Ack(q.T.Context(), []queentype.Ack{*ackOf(p, 'a', queentype.AckFailed), *ackOf(p, 'b', queentype.AckDead), *ackOf(p, 'c', queentype.AckRetry)})
	q.Want(got, []queentype.Acked{{Held: true}, {Dead: true}, {}})

	q.cancel("a")
	p = q.popAsItIs("c2")
	q.outliveRetention()
	q.Want(q.logStart(), 3)
	q.Want(q.Ack(q.T.Context(), []queentype.Ack{*ackOf(p, 'c', queentype.AckFailed)}), []queentype.Acked{{}}) // nothing is left to hold
}

// The outage lasts, so the workers hold each key again while the operator cancels.
func cancelSparesTheNextJob(q topic) {
	q.holdAtOnce()
	var msgs []queentype.Message
	for i := range 540 {
		msgs = append(msgs, queentype.Message{Queue: q.name, Partition: "0", Key: fmt.Append(nil, i%270)})
	}
	q.Must(q.Push(q.T.Context(), msgs)[0].Err)
	fail := func(want int) {
		batch := enginetest.PopBatch(q.T, q.Broker, queentype.PopRequest{Queue: q.name, Group: q.name, Batch: 600, Order: "key"})
		q.Want(len(batch.Messages), want)
		enginetest.AckAll(q.T, q.Broker, batch, queentype.AckFailed)
	}
	fail(270)
	q.Want(q.endHolds(true, func() { fail(250) }), "[250 20]")
	q.wantPending(270)
}
