//go:build long

package consume_test

import (
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

func TestAPoppedJobSaysWhetherAFailureIsFinal(t *testing.T) {
	t.Parallel()
	runForBothKinds(t, map[string]func(jobs){
		"retry limit": lastAttemptByFailures, "no retries": lastAttemptAtOnce, "deliveries": lastAttemptByDeliveries, "hold": lastAttemptOfAHeldJob,
	})
}

// popLast pops, and checks the ids of the messages that are in their last attempt.
func (q jobs) popLast(want, last string) queentype.Popped {
	q.T.Helper()
	p, got := q.pop(9, want), ""
	for _, m := range p.Messages {
		if m.LastAttempt {
			got += string(m.TransactionID)
		}
	}
	q.Want(got, last)
	return p
}

func lastAttemptByFailures(q jobs) {
	q.merge(queentype.OptionsPatch{RetryLimit: new(1), RetryDelayMs: new(int64(0))})
	q.push("0", "ab")
	for range 2 { // the second time as replays
		p := q.popLast("a1 b1", "")
		for _, got := range q.Ack(q.T.Context(), []queentype.Ack{*ackOf(p, 'a', queentype.AckRetry), *ackOf(p, 'b', queentype.AckFailed)}) {
			q.Must(got.Err)
		}
		q.Must(q.settle(q.popLast("a2 b2", "b"), "ab", queentype.AckRetry))
		q.Must(q.settle(q.popLast("a3 b3", "b"), "ab", queentype.AckFailed))
		q.Must(q.settle(q.popLast("a4", "a"), "a", queentype.AckFailed))
		q.Want(len(q.letters()), 2)
		q.Must(q.replay())
	}
}

func lastAttemptAtOnce(q jobs) {
	q.merge(queentype.OptionsPatch{RetryLimit: new(0)})
	q.push("0", "ab")
	q.Must(q.settle(q.popLast("a1 b1", "ab"), "ab", queentype.AckFailed))
	q.Want(len(q.letters()), 2)
}

func lastAttemptByDeliveries(q jobs) {
	q.merge(queentype.OptionsPatch{RetryLimit: new(5), MaxDeliveries: new(2)})
	q.push("0", "a")
	enginetest.ExpireLease(q.T, q.Broker, q.popLast("a1", ""))
	q.Must(q.settle(q.popLast("a2", "a"), "a", queentype.AckFailed))
	q.Want(len(q.letters()), 1)
}

func lastAttemptOfAHeldJob(q jobs) {
	q.merge(queentype.OptionsPatch{RetryLimit: new(1), RetryDelayMs: new(int64(0)), HoldFailed: new(true)})
	q.push("0", "a")
	q.Must(q.settle(q.popLast("a1", ""), "a", queentype.AckFailed))
	q.Must(q.settle(q.popLast("a2", "a"), "a", queentype.AckFailed))
	q.Want(q.retry("a"), "held>retrying")
	q.Must(q.settle(q.popLast("a3", "a"), "a", queentype.AckFailed))
	q.Want(q.listed(queentype.JobHeld), "a:held:3/3:why")
}
