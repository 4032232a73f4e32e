//go:build long

package consume_test

import (
	"strings"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

func TestReplayToAnOrderedGroup(t *testing.T) {
	t.Parallel()
	cases := map[string]func(topic){}
	for name, run := range map[string]func(jobs){
		"order": replaysComeFirst, "delay": replayPassesADelay, "ahead": replayWaitsForEarlierJobs, "fails": replayFailsAgain,
		"last delivery": replayHasALastDelivery, "late acks": replaysTakeLateAcks, "unsent": unsentReplayDoesNotCount,
		"seek": seekCancelsReplays, "purge": purgeCancelsOrderedReplays, "repeated id": replaysWithOneID, "wakes": replayWakesAPop,
		"kafka": replayRefusesAKafkaGroup, "deleted group": replayAwaitsADeletedGroup, "many": manyOrderedReplays,
	} {
		cases[name] = func(q topic) { run(jobs{q, true}) }
	}
	runCases(t, cases)
}

// reject pushes jobs and dead-letters them.
func (q jobs) reject(ids string) {
	q.T.Helper()
	q.push("0", ids)
	q.Must(q.settle(enginetest.PopBatch(q.T, q.Broker, q.popRequest(len(ids))), ids, queentype.AckDead))
}

func replaysComeFirst(q jobs) {
	q.reject("ab")
	q.push("0", "cd")
	running := q.pop(1, "c1")
	q.Must(q.replay())
	q.Want([]any{q.letters(), q.lag()}, "[[] [ordered 4 1]]")
	q.pop(9, "")
	q.Must(q.settle(running, "c", queentype.AckCompleted))
	replayed := q.pop(9, "a1 b1")
	q.elsewhere().pop(9, "")
	q.Must(q.elsewhere().settle(replayed, "a", queentype.AckCompleted), q.settle(replayed, "ab", queentype.AckCompleted))
	q.pop(9, "d1")
	q.Want([]any{q.outcomes("ab"), q.stored(), q.CatalogEnd(q.T, q.name)}, "[[finished:completed finished:completed] [0 0] 4]")
}

func replayPassesADelay(q jobs) {
	q.reject("a")
	q.push("0", "b")
	q.Must(q.delay(q.pop(9, "b1"), 'b', queentype.AckFailed, time.Hour), q.replay())
	q.Must(q.settle(q.pop(9, "a1"), "a", queentype.AckCompleted))
	q.pop(9, "")
}

func replayWaitsForEarlierJobs(q jobs) {
	q.push("0", "ab")
	p := q.pop(9, "a1 b1")
	q.Must(q.settle(p, "b", queentype.AckDead), q.replay(), q.settle(p, "b", queentype.AckDead), q.settle(p, "a", queentype.AckRetry))
	q.Must(q.settle(q.pop(9, "a2"), "a", queentype.AckCompleted))
	q.pop(9, "b1")
}

func replayFailsAgain(q jobs) {
	q.merge(queentype.OptionsPatch{RetryLimit: new(1), DLQDisabled: new(true), DLQAfterRetriesDisabled: new(true)})
	q.reject("a")
	q.trim(1)
	q.push("0", "b")
	q.Must(q.replay(), q.delay(q.pop(9, "a1"), 'a', queentype.AckFailed, time.Hour))
	q.pop(9, "") // b waits
	q.Want(q.retry("a"), "retrying>retrying")
	q.Must(q.settle(q.pop(9, "a2"), "a", queentype.AckFailed))
	q.Want([]any{q.letters(), q.stored()}, "[[0:a:2:why] [1 1]]")
	q.pop(9, "b1")
}

func replayHasALastDelivery(q jobs) {
	q.merge(queentype.OptionsPatch{MaxDeliveries: new(2)})
	q.reject("ab")
	q.Must(q.replay())
	enginetest.ExpireLease(q.T, q.Broker, q.pop(9, "a1 b1"))
	last := q.pop(9, "a2")
	q.Want(last.Messages[0].ExpiredLeases, 1)
	enginetest.ExpireLease(q.T, q.Broker, last)
	q.pop(9, "b2")
	q.Want(q.letters(), "[0:a:0:not completed after 2 deliveries (maxDeliveries is 2); last error: its lease expired]")
}

func replaysTakeLateAcks(q jobs) {
	q.reject("abc")
	q.Must(q.replay())
	p := q.pop(9, "a1 b1 c1")
	q.Must(q.settle(p, "a", queentype.AckRetry), q.elsewhere().settle(p, "b", queentype.AckCompleted))
	q.wantErr(q.settle(p, "a", queentype.AckCompleted), queentype.ErrLeaseLost)
	q.pop(9, "a2 c2")
	q.wantErr(q.settle(p, "c", queentype.AckCompleted), queentype.ErrLeaseLost)
}

func unsentReplayDoesNotCount(q jobs) {
	q.reject("a")
	q.Must(q.replay())
	q.Release(q.T.Context(), q.pop(9, "a1").LeaseID)
	q.pop(9, "a1")
}

func seekCancelsReplays(q jobs) {
	q.reject("ab")
	q.Must(q.replay())
	p := q.pop(1, "a1")
	q.Must(enginetest.ErrorOf(q.Seek(q.T.Context(), q.name, q.name, "", queentype.SeekTo{End: true})))
	q.wantErr(q.settle(p, "a", queentype.AckCompleted), queentype.ErrLeaseLost)
	q.Want([]any{q.letters(), q.lag(), q.rows("cursor_replays")}, "[[0:a:0:why 1:b:0:why] [ordered 0 0] 0]")
}

func purgeCancelsOrderedReplays(q jobs) {
	q.reject("ab")
	q.Must(q.replay())
	p := q.pop(9, "a1 b1")
	q.purge(0, 1, time.Time{})
	q.wantErr(q.settle(p, "a", queentype.AckCompleted), queentype.ErrLeaseLost)
	q.Must(q.settle(p, "b", queentype.AckCompleted))
	q.Want([]any{q.letters(), q.lag()}, "[[0:a:0:why] [ordered 0 0]]")
}

func replaysWithOneID(q jobs) {
	q.reject("a")
	q.reject("a")
	q.Must(q.replay())
	first := q.pop(9, "a1")
	q.Must(q.settle(first, "a", queentype.AckCompleted))
	q.Want([]int64{first.Messages[0].Offset, q.pop(9, "a1").Messages[0].Offset}, "[0 1]")
}

func replayWakesAPop(q jobs) {
	q.reject("a")
	for _, at := range []jobs{q, q.elsewhere()} {
		result := q.waitingPop(q.popRequest(9))
		q.Must(at.replay())
		q.Want(result(), "a1 <nil>")
		q.Must(enginetest.ErrorOf(q.Seek(q.T.Context(), q.name, q.name, "", queentype.SeekTo{End: true})))
	}
}

func replayRefusesAKafkaGroup(q jobs) {
	q.reject("a")
	q.Exec(`UPDATE subscriptions SET protocol = 'kafka' WHERE group_name = $1`, q.name) // as when a member joins
	q.wantErr(q.replay(), queentype.ErrGroupType)
	q.Want(q.letters(), "[0:a:0:why]")
}

func replayAwaitsADeletedGroup(q jobs) {
	q.reject("a")
	q.trim(1)
	q.Must(q.replay(), q.DeleteGroupOffsets(q.T.Context(), queentype.GroupDeletion{Group: q.name, Force: true}))
	q.Want(strings.Contains(q.replay().Error(), "group was deleted"), true)
	q.pop(9, "")
	q.Must(q.replay())
	q.pop(9, "a1")
}

func manyOrderedReplays(q jobs) {
	const n = 700
	q.pushMany("x", n)
	enginetest.AckAll(q.T, q.Broker, enginetest.PopBatch(q.T, q.Broker, q.popRequest(n)), queentype.AckDead)
	q.Must(q.replay())
	for first := int64(0); first < n; first += 350 {
		p := enginetest.PopBatch(q.T, q.Broker, q.popRequest(350))
		q.Want([]any{len(p.Messages), p.Messages[0].Offset}, []any{350, first})
		enginetest.AckAll(q.T, q.other, p, queentype.AckCompleted)
	}
	q.Must(enginetest.ErrorOf(q.DB.PurgeReplayed(q.T.Context(), 2*n)))
	q.Want([]any{q.lag(), q.stored()}, "[[ordered 0 0] [0 0]]")
}
