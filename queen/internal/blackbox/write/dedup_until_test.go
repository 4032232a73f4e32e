//go:build long

package write_test

import (
	"fmt"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

// take pops up to n messages of partition 0.
func (q topic) take(group string, n int) queentype.Popped {
	q.t.Helper()
	return enginetest.PopBatch(q.t, q.e, queentype.PopRequest{Queue: q.name, Partition: "0", Group: group, Batch: n})
}

// only returns a batch with one of its messages.
func only(p queentype.Popped, i int) queentype.Popped {
	p.Messages = p.Messages[i : i+1]
	return p
}

// eachKind runs a test with dedupUntil=completed, for both kinds of HTTP group and both scopes. A push to
// the partition other meets the ids of partition 0.
func eachKind(t *testing.T, test func(q topic, other string)) {
	eachCache(t, func(t *testing.T, e *enginetest.Broker) {
		for _, unordered := range []bool{false, true} {
			kind := func(o *queentype.QueueOptions) { o.Order = queentype.OrderOf(unordered, false) }
			test(newTopic(t, e, headerIDs, untilCompleted, kind), "0")
			test(newTopic(t, e, headerIDs, untilCompleted, kind, queueWide), "1")
		}
	})
}

func (q topic) wantStatus(want queentype.PushStatus, place string) {
	q.t.Helper()
	got := q.e.Push(q.t.Context(), q.messages(place))
	if got[0].Status != want {
		q.t.Fatalf("push of %s: %s, want %v", place, pushedText(got), want)
	}
}

func TestIDCountsUntilEveryGroupHasFinishedIt(t *testing.T) {
	eachKind(t, func(q topic, other string) {
		t := q.t
		q.wantPush("new 0@0, new 0@1, new 0@2, new 0@3", "0/failed", "0/done", "0/dead", "0/running")
		q.wantPush("duplicate 0@1", other+"/done") // there is no group yet
		first, second := q.take("first", 4), q.take("second", 4)
		enginetest.AckAll(t, q.e, only(first, 1), queentype.AckCompleted)
		q.wantPush("duplicate 0@1", other+"/done")
		enginetest.AckAll(t, q.e, only(second, 1), queentype.AckCompleted)
		for _, batch := range []queentype.Popped{first, second} {
			enginetest.AckAll(t, q.e, only(batch, 2), queentype.AckDead)
		}
		enginetest.AckAll(t, q.e, only(first, 0), queentype.AckCompleted)
		later := time.Hour
		failure := queentype.Ack{TransactionID: []byte("failed"), PartitionID: second.PartitionID, LeaseID: second.LeaseID, Group: "second", Status: queentype.AckFailed, Delay: &later}
		wantErr(t, q.e.Ack(t.Context(), []queentype.Ack{failure})[0].Err, nil)

		q.wantFound("done", "0@1 stored")
		q.wantPush("duplicate 0@0, duplicate 0@3", other+"/failed", other+"/running")
		for _, id := range []string{"/done", "/dead"} {
			q.wantStatus(queentype.Queued, other+id)
			q.wantStatus(queentype.Duplicate, "0"+id) // of the latest message
		}
	})
}

func TestRecurringJobPushesItsOwnIDWithItsAck(t *testing.T) {
	eachKind(t, func(q topic, _ string) {
		t := q.t
		q.wantPush("new 0@0", "0/job")
		for round := 1; round <= 3; round++ {
			batch := q.take("", 1)
			ack := queentype.Ack{TransactionID: []byte("job"), PartitionID: batch.PartitionID, LeaseID: batch.LeaseID, Status: queentype.AckCompleted}
			tx := queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(q.messages("0/job")...), {Ack: &ack}}}
			equal(t, "the push", pushedText(enginetest.Transact(t, q.e, tx).Pushed), fmt.Sprint("new 0@", round))
			equal(t, "a retry of the transaction", pushedText(enginetest.Transact(t, q.e, tx).Pushed), fmt.Sprint("duplicate 0@", round))
		}
	})
}

func TestUntilCompletedOnEveryPath(t *testing.T) {
	t.Parallel()
	q := newTopic(t, openTopic(t), headerIDs, untilCompleted)
	q.e.StartTasks("timers", "outbox")
	writes := []func(){
		func() { wantErr(t, enginetest.ErrorOf(q.produceIDs(0, "job")), nil) },
		func() { q.producer("p", true).sendIDs(nil, 0, "job").end(commit) },
		func() { q.schedule("0/job"); enginetest.UntilFired(t, q.e, q.name) },
		func() {
			q.pushFromSQL("0/job")
			poll.Until(t, "the outbox is empty", func() bool { return q.number(`SELECT count(*) FROM outbox_pending`) == 0 })
		},
	}
	for i, write := range writes {
		write()
		write()
		equal(t, fmt.Sprint("jobs after write ", i), len(q.pop("")), "1")
	}
}

func TestIDOfAJobThatNoGroupWillGetIsFree(t *testing.T) {
	eachKind(t, func(q topic, other string) {
		t := q.t
		q.wantPush("new 0@0, new 0@1", "0/purged", "0/skipped")
		q.exec(`UPDATE log_partitions SET start_offset = 1 WHERE id = $1`, q.partition(0).ID)
		q.wantStatus(queentype.Queued, other+"/purged")
		q.wantStatus(queentype.Duplicate, other+"/skipped")
		enginetest.PopBatch(t, q.e, queentype.PopRequest{Queue: q.name, Partition: "1", Group: "late", Batch: 1, FromEnd: true})
		q.wantStatus(queentype.Queued, other+"/skipped")
	})
}

func TestUntilCompletedAfterPartitionsWereAdded(t *testing.T) {
	t.Parallel()
	q := newTopic(t, openTopic(t), headerIDs, untilCompleted)
	var places []string
	for i := range 20 {
		places = append(places, fmt.Sprint("/", i))
	}
	wantAll := func(want queentype.PushStatus) {
		t.Helper()
		for _, r := range q.e.Push(t.Context(), q.messages(places...)) {
			equal(t, "status", []any{r.Status, r.Err}, fmt.Sprint([]any{want, nil}))
		}
	}
	wantAll(queentype.Queued)
	wantErr(t, enginetest.ErrorOf(q.e.AddPartitions(t.Context(), q.name, 5, false)), nil)
	wantAll(queentype.Duplicate)
	for range 2 {
		enginetest.AckAll(t, q.e, enginetest.PopBatch(t, q.e, queentype.PopRequest{Queue: q.name, Batch: 20}), queentype.AckCompleted)
	}
	wantAll(queentype.Queued)
	wantAll(queentype.Duplicate)
}

func TestLatestCopyDecidesBehindASlowJob(t *testing.T) {
	eachCache(t, func(t *testing.T, e *enginetest.Broker) {
		q := newTopic(t, e, headerIDs, untilCompleted, func(o *queentype.QueueOptions) { o.Order = queentype.OrderNone })
		q.wantPush("new 0@0, new 0@1, new 0@2", "0/slow", "0/done", "0/again")
		batch := q.take("", 3)
		enginetest.AckAll(t, e, only(batch, 1), queentype.AckCompleted)
		enginetest.AckAll(t, e, only(batch, 2), queentype.AckCompleted)
		// The search goes back in steps, and finds the copies in different ones.
		others := make([]string, 2000)
		for i := range others {
			others[i] = fmt.Sprint(i)
		}
		wantErr(t, enginetest.ErrorOf(q.produceIDs(0, others...)), nil)
		q.wantPush("new 0@2003", "0/again")
		q.wantPush("duplicate 0@0, new 0@2004, duplicate 0@2003, duplicate 0@3, new 0@2005", "0/slow", "0/done", "0/again", "0/0", "0/new")
		_, m, _, err := e.FindMessage(t.Context(), q.partition(0).ID, []byte("again"))
		equal(t, "the message of an id", []any{m.Offset, err}, "[2003 <nil>]")
	})
}
