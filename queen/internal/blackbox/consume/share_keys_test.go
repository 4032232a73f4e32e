//go:build long

package consume_test

import (
	"fmt"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

// The model test has the rules. These cases need time, size, concurrency or Kafka's features.
func TestOrderByKey(t *testing.T) {
	t.Parallel()
	runCases(t, map[string]func(topic){
		"stuck key": stuckKey, "empty key": emptyKey, "waiting pop": ackWakesPopForKey, "scattered ack": scatteredAck, "replay": replayBeforeWaiting,
		"compaction": compactedWhileWaiting, "abort": abortedWhileHeld, "new order": groupWithANewOrder, "purge": purgedWhileHeld,
		"early retry": retriedBeforeHeld, "large reset": backlogIsDroppedInSteps,
	})
}

// pushKeyed stores a batch in partition 0, with a message per letter of ids. keys has their keys.
func (q topic) pushKeyed(ids, keys string) {
	var msgs []queentype.Message
	for i := range len(ids) {
		m := enginetest.Msg(q.name, "0", ids[i:i+1], ids[i:i+1])
		m.Key = []byte(keys[i : i+1])
		msgs = append(msgs, m)
	}
	q.Must(q.Push(q.T.Context(), msgs)[0].Err)
}

func (q topic) pushBacklog(key string, n int) {
	msgs := make([]queentype.Message, n)
	for i := range msgs {
		msgs[i] = queentype.Message{Queue: q.name, Partition: "0", Key: []byte(key), Value: fmt.Append(nil, i, ":")}
	}
	q.Must(q.Push(q.T.Context(), msgs)[0].Err)
}

// popByKey waits if it expects messages.
func (q topic) popByKey(batch int, want string) queentype.Popped {
	q.T.Helper()
	r := queentype.PopRequest{Queue: q.name, Group: q.name, Batch: batch, Order: queentype.OrderKey}
	if want != "" {
		r.Wait = 2 * time.Minute
	}
	return q.popWith(r, want)
}

func (q topic) holdAtOnce() {
	q.merge(queentype.OptionsPatch{HoldFailed: new(true), RetryLimit: new(0)})
}

// The backlog is longer than a proposal, and than the limit on locks.
func stuckKey(q topic) {
	q.pushKeyed("a", "k")
	first := q.popByKey(1, "a1")
	q.pushBacklog("k", 12_000)
	q.pushKeyed("b", "l")
	q.Must(q.settle(q.popByKey(1, "b1"), "b", queentype.AckCompleted))
	q.wantPending(12_001)
	q.Want(q.listed(queentype.JobRetrying), "")

	page, err := q.GroupPositions(q.T.Context(), queentype.PositionsQuery{Group: q.name, SkipWaiting: true})
	q.Must(err)
	state := &page.Partitions[0]
	last, err := state.LoadWaiting(q.T.Context(), 11_999, 12_001)
	q.Must(err)
	q.Want(fmt.Sprint(state.Waiting, last), "[] [11999 12000]")

	q.Must(q.settle(first, "a", queentype.AckCompleted))
	q.elsewhere().popByKey(100, "0:1")
}

func emptyKey(q topic) {
	q.push("0", "ab")
	q.pushBacklog("", 2)
	q.popByKey(9, "0:1 a1 b1")
}

func ackWakesPopForKey(q topic) {
	q.pushKeyed("ab", "kk")
	first := q.popByKey(9, "a1")
	got := make(chan string, 1)
	go func() {
		batches, err := q.Pop(q.T.Context(), queentype.PopRequest{Queue: q.name, Group: q.name, Wait: 2 * time.Minute})
		got <- fmt.Sprint(describe(batches...), err)
	}()
	q.await("the pop to wait", func() bool { return q.ReadySet.Waiting(q.name, "") })
	q.Must(q.settle(first, "a", queentype.AckCompleted))
	q.Want(<-got, "b1<nil>")
}

// An ack of several ranges completes only the messages that it names, even if it also names a part of a range.
func scatteredAck(q topic) {
	q.pushKeyed("abcdefghi", "kkllmmnoo")
	batch := q.popByKey(9, "a1 c1 e1 g1 h1")
	q.Must(q.settle(batch, "ae", queentype.AckCompleted))
	q.popByKey(9, "b1 f1")
	q.Must(q.settle(batch, "cg", queentype.AckCompleted))
	q.popByKey(9, "d1")
	q.Want(q.states("cghi"), "c:finished g:finished h:running:1/0 i:waiting")
}

func replayBeforeWaiting(q topic) {
	q.holdAtOnce()
	q.pushKeyed("abc", "kkk")
	q.Must(q.settle(q.popByKey(9, "a1"), "a", queentype.AckDead))
	running := q.popByKey(9, "b1")
	q.Must(q.replay())
	q.popByKey(9, "")
	q.Must(q.settle(running, "b", queentype.AckFailed))
	replayed := q.popByKey(9, "a1")
	q.Want(q.retry("b"), "held>retrying")
	q.popByKey(9, "")
	q.Must(q.settle(replayed, "a", queentype.AckCompleted))
	q.Must(q.settle(q.popByKey(9, "b2"), "b", queentype.AckCompleted))
	q.popByKey(9, "c1")
}

func compactedWhileWaiting(q topic) {
	q.holdAtOnce()
	q.pushKeyed("hdax", "hdkm") // the first two stay
	batch := q.popByKey(4, "a1 d1 h1 x1")
	q.Must(q.settle(batch, "ha", queentype.AckFailed), q.delay(batch, 'd', queentype.AckRetry, time.Hour), q.delay(batch, 'x', queentype.AckRetry, time.Hour))
	q.pushBacklog("k", 500)
	q.pushKeyed("by", "km")
	q.pushKeyed("c", "l") // compaction spares the last segment
	q.popByKey(9, "c1")
	q.merge(queentype.OptionsPatch{CleanupCompact: new(true), DirtyRatioMin: new(0.0), Configs: map[string]*string{"segment.bytes": new("14")}})
	enginetest.CompactNow(q.T, q.Broker)
	q.Want(len(enginetest.Contents(q.T, q.Broker, q.name)), 5)
	q.repeatTasks("removed_jobs")
	var got []queentype.Popped
	q.await("both keys to continue", func() bool {
		got = append(got, enginetest.PopBatch(q.T, q.other, queentype.PopRequest{Queue: q.name, Group: q.name}))
		return len(describe(got...)) >= len("b1 y1")
	})
	q.Want(describe(got...), "b1 y1")
	q.Want(q.states("hd"), "h:held:1/1:why d:retrying:1/0:in 1h")
	commits := enginetest.Query[int](q.T, q.DB, `SELECT max(version) FROM share_progress WHERE group_name = $1`, q.name)
	q.Want(commits < 50, true)
}

func abortedWhileHeld(q topic) {
	q.holdAtOnce()
	q.set("share.delivery.count.limit", "2")
	end := q.begin("a")
	for delivery := range 2 {
		q.Want(q.fetch("m", 1), fmt.Sprintf("0-0x%d b0", delivery+1))
		q.Must(q.ack("m", acks(0, 0, queentype.ShareRelease)))
	}
	q.Want(q.rows("share_retries"), 1)
	end(false)
	q.repeatTasks("removed_jobs")
	q.await("the hold to end", func() bool { return q.rows("share_retries") == 0 })
	q.Want(len(q.letters()), 0)
}

// The first broker still remembers the old order.
func groupWithANewOrder(q topic) {
	q.pushKeyed("abcd", "kkll")
	q.pop(1, "a1")
	q.Must(q.other.DeleteGroupOffsets(q.T.Context(), queentype.GroupDeletion{Group: q.name, Force: true}))
	q.elsewhere().popByKey(1, "a1")
	q.wantErr(enginetest.ErrorOf(q.Pop(q.T.Context(), q.popRequest(9))), queentype.ErrGroupType)
	q.popWith(queentype.PopRequest{Queue: q.name, Group: q.name, Batch: 9}, "c1")
}

// The purge skips the locked cursor, so it cannot end the hold itself.
func purgedWhileHeld(q topic) {
	q.holdAtOnce()
	q.push("0", "ab")
	r := queentype.PopRequest{Queue: q.name, Group: q.name, Wait: 2 * time.Minute}
	q.Must(q.settle(q.popWith(r, "a1"), "a", queentype.AckFailed))
	tx, err := q.Pool.Begin(q.T.Context())
	q.Must(err)
	defer func() { _ = tx.Rollback(q.T.Context()) }() // after a failure
	q.Must(enginetest.ErrorOf(tx.Exec(q.T.Context(), `SELECT FROM cursors WHERE group_name = $1 FOR UPDATE`, q.name)))
	q.trim(1)
	q.Must(tx.Rollback(q.T.Context()))
	q.repeatTasks("removed_jobs", "lock_expiry")
	q.popWith(r, "b1")
}

// An ordered group would hold the job only in its next pop.
func retriedBeforeHeld(q topic) {
	q.merge(queentype.OptionsPatch{HoldFailed: new(true), MaxDeliveries: new(1)})
	q.push("0", "a")
	r := queentype.PopRequest{Queue: q.name, Group: q.name}
	enginetest.ExpireLease(q.T, q.Broker, q.popWith(r, "a1"))
	q.Want(q.retry("a"), "retrying>retrying")
	q.popWith(r, "a2")
}

// The commit that resets or deletes a group's state must not have to delete a key's backlog.
func backlogIsDroppedInSteps(q topic) {
	q.Exec(fmt.Sprintf(`CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE ''too many''; END';
		CREATE TRIGGER moved AFTER UPDATE ON share_progress FOR EACH ROW
		  WHEN (OLD.group_name = '%s' AND OLD.retries > 1001000 AND NEW.reset_id <> OLD.reset_id) EXECUTE FUNCTION refuse();
		CREATE TRIGGER deleted AFTER DELETE ON share_progress FOR EACH ROW WHEN (OLD.group_name = '%[1]s' AND OLD.retries > 1000500) EXECUTE FUNCTION refuse()`, q.name))
	q.pushBacklog("k", 2000)
	q.pushKeyed("a", "l")
	partition := q.popByKey(1, "0:1").PartitionID
	q.popByKey(1, "a1")
	dropBelow700 := func() bool {
		return enginetest.Query[bool](q.T, q.DB, `SELECT keys_backlog_drop(ARRAY[$1::bigint], ARRAY[$2], '{700}')`, partition, q.name)
	}
	const addAMillion = `UPDATE share_progress SET retries = retries + 1000000 WHERE group_name = $1 AND retries > 0`
	q.Want(dropBelow700(), false)
	q.Exec(addAMillion, q.name)
	q.Want([]any{dropBelow700(), q.rows("share_retries")}, "[true 1300]")
	q.Want(enginetest.Query[string](q.T, q.DB, `SELECT skipped_offsets($1, $2)::text`, partition, q.name), "{[1,700)}")
	q.Must(enginetest.ErrorOf(q.Seek(q.T.Context(), q.name, q.name, "0", queentype.SeekTo{Offset: new(int64(1300))})))
	q.popByKey(1, "1300:1")
	q.popByKey(1, "a1")
	q.Want(q.rows("share_retries"), 699)
	q.Exec(addAMillion, q.name)
	q.Must(enginetest.ErrorOf(q.DeleteQueue(q.T.Context(), queentype.QueueRef{Name: q.name})))
	q.await("the sweep", func() bool {
		q.Must(enginetest.ErrorOf(q.DB.SweepDeleted(q.T.Context(), 100, 1<<20)))
		return q.rows("share_retries") == 0
	})
}
