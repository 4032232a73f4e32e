//go:build long

package consume_test

import (
	"math"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
)

func TestCancelingAJob(t *testing.T) {
	t.Parallel()
	runForBothKinds(t, map[string]func(jobs){
		"waiting": cancelWaiting, "running": cancelRunning, "retrying": cancelRetrying, "transaction": cancelRollsBackResults,
		"cumulative": cancelWithCumulativeAcks, "seek": seekUndoesCancel, "until completed": cancelReleasesTheID,
		"returned batch": cancelInAReturnedBatch, "limit": cancelLimit, "repeated id": cancelOneCopyOfAnID,
		"purge": cancelAfterAPurge, "later start": cancelBeforeTheGroupStarts,
	})
}

func cancelWaiting(q jobs) {
	q.push("0", "abcdefg")
	for _, id := range []string{"c", "d", "a", "g"} {
		q.Want(q.cancel(id), "waiting>finished")
	}
	q.Want([]any{q.cancel("c"), q.states("bce")}, "[finished b:waiting c:finished e:waiting]")
	q.Must(q.settle(q.elsewhere().pop(1, "b1"), "b", queentype.AckCompleted))
	q.Must(q.settle(q.pop(9, "e1 f1"), "ef", queentype.AckCompleted))
	q.pop(9, "")
	q.Want([]any{q.lag()[1], q.letters()}, "[0 []]")
}

func (q topic) canceledUnder(p queentype.Popped) (ids string) {
	list, err := q.CanceledJobs(q.T.Context(), p.LeaseID)
	q.Must(err)
	for _, j := range list {
		ids += string(j.ID)
	}
	return ids
}

func (q topic) renewed(p queentype.Popped) int {
	x, err := q.Extend(q.T.Context(), p.LeaseID, 0)
	q.Must(err)
	return x.Partitions
}

func cancelRunning(q jobs) {
	for _, acker := range []jobs{q, q.elsewhere()} { // the other broker does not know the batch
		for _, status := range []queentype.AckStatus{queentype.AckCompleted, queentype.AckFailed, queentype.AckDead} {
			q.forgetIDs()
			q.push("0", "abcde")
			p := q.pop(9, "a1 b1 c1 d1 e1")
			q.Want([]any{q.cancel("a"), q.elsewhere().cancel("c"), q.canceledUnder(p), q.renewed(p)}, "[running>finished running>finished ac 1]")
			q.pop(9, "")
			got := acker.Ack(q.T.Context(), []queentype.Ack{*ackOf(p, 'a', status), *ackOf(p, 'b', queentype.AckCompleted), *ackOf(p, 'c', status)})
			q.Want([]any{got[0].Err, got[1].Err, got[2].Err}, []any{queentype.ErrJobCanceled, nil, queentype.ErrJobCanceled})
			q.Want([]any{q.canceledUnder(p), q.listed(queentype.JobRunning)}, "[ d:running:1/0 e:running:1/0]")

			q.Must(acker.settle(p, "d", queentype.AckCompleted))
			q.Want([]any{q.cancel("e"), q.canceledUnder(p), q.renewed(p)}, "[running>finished e 0]")
			q.wantErr(acker.settle(p, "e", status), queentype.ErrJobCanceled)
			q.pop(9, "")
			q.Want([]any{q.lag()[1], q.letters()}, "[0 []]")
		}
	}
}

func cancelRetrying(q jobs) {
	q.merge(queentype.OptionsPatch{RetryDelayMs: new(hourMs)})
	q.push("0", "ab")
	q.Must(q.settle(q.pop(9, "a1 b1"), "ab", queentype.AckFailed))
	q.push("0", "c")
	q.Want([]any{q.cancel("a"), q.listed(queentype.JobRetrying)}, "[retrying>finished b:retrying:1/1:why:in 1h]")
	q.pop(9, q.byKind("", "c1"))
	q.Want(q.cancel("b"), "retrying>finished")
	q.pop(9, q.byKind("c1", "")) // the partition's delay has ended with its last failure
}

func cancelRollsBackResults(q jobs) {
	q.push("0", "abc")
	p := q.pop(9, "a1 b1 c1")
	q.cancel("b")
	complete := func(id rune) queentype.Transacted {
		return enginetest.Transact(q.T, q.Broker, queentype.Transaction{Operations: []queentype.Operation{
			{Ack: ackOf(p, id, queentype.AckCompleted)}, enginetest.PushOp(enginetest.Msg(q.name+"-results", "p", "", string(id))),
		}})
	}
	for range 2 {
		q.wantErr(complete('b').Err, queentype.ErrJobCanceled)
	}
	q.Must(complete('a').Err)
	q.Want(complete('a').Reason, queentype.RollbackAckRejected) // a resent transaction, while the lease lasts
	q.Must(complete('c').Err)
	q.Want(len(enginetest.FetchAll(q.T, q.Broker, q.name+"-results", "p")), 2)
}

func cancelWithCumulativeAcks(q jobs) {
	q.merge(queentype.OptionsPatch{CumulativeAck: new(true)})
	q.push("0", "abcd")
	p := q.pop(9, "a1 b1 c1 d1")
	q.cancel("c")
	q.wantErr(q.settle(p, "c", queentype.AckCompleted), queentype.ErrJobCanceled)
	q.Want(q.states("abd"), "a:finished b:finished d:running:1/0")
}

func seekUndoesCancel(q jobs) {
	q.push("0", "abc")
	q.cancel("b")
	q.Must(enginetest.ErrorOf(q.Seek(q.T.Context(), q.name, q.name, "0", queentype.SeekTo{Start: true})))
	q.Want([]any{q.states("b"), q.cancel("c")}, "[b:waiting waiting>finished]")
	q.pop(9, "a1 b1")
}

func cancelReleasesTheID(q jobs) {
	q.merge(queentype.OptionsPatch{DedupWindowSeconds: new(3600), DedupUntilCompleted: new(true)})
	q.push("0", "ab")
	q.cancel("b")
	q.push("0", "ab")
	q.Want(q.states("b"), "b:waiting")
	q.Must(q.settle(q.pop(1, "a1"), "a", queentype.AckCompleted))
	q.Want(q.pop(9, "b1").Messages[0].Offset, 2)
}

// The holder of an ordered lease may acknowledge the rest of its batch after a failure has ended the lease.
func cancelInAReturnedBatch(q jobs) {
	q.merge(queentype.OptionsPatch{RetryDelayMs: new(hourMs)})
	q.push("0", "abc")
	p := q.pop(9, "a1 b1 c1")
	q.Must(q.settle(p, "a", queentype.AckFailed))
	q.cancel("b")
	q.wantErr(q.settle(p, "bc", queentype.AckCompleted), queentype.ErrJobCanceled)
	q.Want(q.states("abc"), "a:retrying:1/1:why:in 1h b:finished c:finished")
}

// The ack of a canceled copy does not settle the next, also at a broker that does not know the batch.
func cancelOneCopyOfAnID(q jobs) {
	q.merge(queentype.OptionsPatch{DedupWindowSeconds: new(0)})
	q.push("0", "a")
	q.push("0", "a")
	p := q.pop(9, "a1")
	first := queentype.JobRef{Queue: q.name, Group: q.name, Partition: "0", Offset: new(int64(0))}
	q.Want(q.changed(q.CancelJob(q.T.Context(), first)), "running>finished")
	next := q.pop(9, "a1")
	q.wantErr(q.elsewhere().settle(p, "a", queentype.AckDead), queentype.ErrJobCanceled)
	q.Want(q.states("a"), "a:running:1/0")
	q.Must(q.elsewhere().settle(next, "a", queentype.AckCompleted))
	q.Want([]any{q.lag()[1], q.letters()}, "[0 []]")
}

// A deleted job holds up nothing, and a canceled one at the new start does not hide the job behind it.
func cancelAfterAPurge(q jobs) {
	q.merge(queentype.OptionsPatch{RetryDelayMs: new(hourMs)})
	q.push("0", "abcd")
	p := q.pop(9, "a1 b1 c1 d1")
	q.cancel("b")
	q.Must(q.settle(p, "ac", queentype.AckFailed))
	q.Must(q.settle(p, "d", queentype.AckRetry))
	q.trim(1)
	q.Want(q.cancel("c"), "retrying>finished")
	q.Want(q.states("d"), "d:retrying:1/0")
	q.pop(9, "d2")
}

func cancelBeforeTheGroupStarts(q jobs) {
	later, ref := q.popRequest(9), q.ref("a")
	later.Group = q.name + "-later"
	ref.Group = later.Group
	// Release 0.7.0 has stored such subscriptions.
	q.Exec(`INSERT INTO subscriptions (queue_id, group_name, created_at, kind)
		SELECT id, $2, now() + interval '1 hour', $3 FROM queues WHERE name = $1`, q.name, later.Group, map[bool]string{true: "ordered", false: "unordered"}[q.ordered])
	q.push("0", "a")
	q.popWith(later, "")
	q.Want(q.changed(q.CancelJob(q.T.Context(), ref)), "finished")
	q.push("0", "b")
	q.popWith(later, "")
}

func cancelLimit(q jobs) {
	q.push("0", "ab")
	q.pushMany("x", store.AckedMax)
	q.cancel("x0")
	q.Exec(`WITH c AS (UPDATE cursors SET acked = ARRAY(SELECT generate_series(2, $2::bigint + 1)) WHERE group_name = $1)
		UPDATE share_progress SET skipped = ARRAY(SELECT generate_series(2, $2::bigint + 1)) WHERE group_name = $1`, q.name, store.AckedMax)
	q.wantErr(enginetest.ErrorOf(q.CancelJob(q.T.Context(), q.ref("b"))), queentype.ErrPolicy)
	q.Want([]any{q.cancel("a"), q.cancel("b"), q.lag()[1]}, "[waiting>finished waiting>finished 0]")
}

func TestJobsOfRecordLocks(t *testing.T) {
	t.Parallel()
	runCases(t, map[string]func(topic){"share group": jobsOfAShareGroup, "replay": replayedJob})
}

func jobsOfAShareGroup(q topic) {
	q.Want(q.fetch("m", 1), "")
	var batch []queentype.Message
	for _, id := range "abcdef" {
		batch = append(batch, enginetest.Msg(q.name, "0", string(id), string(id)))
	}
	q.Must(q.Push(q.T.Context(), batch)[0].Err)
	q.Want(q.cancel("c"), "waiting>finished")
	q.Want([]any{q.fetch("m", 2), q.fetch("m", 1)}, "[0-1x1 b5 3-3x1 b5]")
	q.Want([]any{q.cancel("b"), q.listed(queentype.JobRunning)}, "[running>finished a:running:1/0 d:running:1/0]")
	q.wantErr(q.ack("m", acks(1, 1, queentype.ShareAccept)), queentype.ErrRecordState)
	q.wantErr(q.ack("m", acks(0, 1, queentype.ShareAccept), acks(3, math.MaxInt64, queentype.ShareAccept)), queentype.ErrRecordState)
	q.Must(q.ack("m", acks(0, 1, queentype.ShareRelease), acks(3, 3, queentype.ShareReject)))
	q.await("the dead letter", func() bool { return len(q.letters()) == 1 })
	q.Want(q.states("abcde"), "a:retrying:1/0 b:finished c:finished d:dead:1/1:rejected by the consumer e:waiting")
	q.Want(q.fetch("n", 9), "0-0x2 4-5x1 b5")
}

func replayedJob(q topic) {
	q.push("0", "ab")
	q.Must(q.settle(q.pop(9, "a1 b1"), "ab", queentype.AckDead))
	q.Want(q.cancel("a"), "dead")
	q.trim(2)
	q.forgetIDs()
	q.Must(q.replay())
	q.Want([]any{q.states("a"), q.listed(queentype.JobRetrying)}, "[a:retrying a:retrying b:retrying]")
	q.Want(q.cancel("a"), "retrying>finished")
	q.pop(9, "b1")
	q.Want([]any{q.cancel("b"), q.letters(), q.stored()}, "[running>finished [] [0 0]]")
}
