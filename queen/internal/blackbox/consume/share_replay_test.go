//go:build long

package consume_test

import (
	"fmt"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestReplayToOneGroup(t *testing.T) {
	t.Parallel()
	runCases(t, map[string]func(topic){
		"unordered": replayUnordered, "deleted from the log": replayDeleted, "share": replayShare, "seek": replayAndSeek,
		"refused": replayRefused, "stale broker": replayAtAStaleBroker, "rejected at a seek": replayRejectedAtASeek,
		"among other acks": replayAmongOtherAcks,
	})
}

// replay gives all dead letters back to their groups, and returns the first error.
func (q topic) replay() error {
	got, err := q.ReplayDeadLetters(q.T.Context(), queentype.DeadQuery{Queue: q.name})
	q.Must(err)
	q.Want(len(got) > 0, true)
	for _, r := range got {
		if r.Err != nil {
			return r.Err
		}
	}
	return nil
}

// stored purges the finished replays, and counts the queue's rows of dead_letters and dead_segments.
func (q topic) stored() []int {
	q.Must(enginetest.ErrorOf(q.DB.PurgeReplayed(q.T.Context(), 100)))
	in := " WHERE partition_id IN (SELECT p.id FROM log_partitions p, queues q WHERE q.id = p.queue_id AND q.name = '" + q.name + "')"
	return []int{q.Count("dead_letters" + in), q.Count("dead_segments" + in)}
}

func replayUnordered(q topic) {
	m := enginetest.Msg(q.name, "0", "a", "a")
	m.Key, m.Headers = []byte("k"), []queentype.Header{{Key: "h", Value: []byte("v")}}
	q.Must(q.Push(q.T.Context(), []queentype.Message{m})[0].Err)
	audit := queentype.PopRequest{Queue: q.name, Group: q.name + "-audit", Ordered: new(false), AutoAck: true}
	q.popWith(audit, "a1")
	first := q.pop(9, "a1")
	q.Must(q.settle(first, "a", queentype.AckDead), q.replay())
	q.Want(q.letters(), "[]")
	purged, err := q.PurgeDeadLetters(q.T.Context(), queentype.DeadQuery{Queue: q.name})
	q.Want([]any{purged, err}, "[0 <nil>]")
	q.popWith(audit, "")
	again := q.pop(9, "a1")
	q.Want(again.Messages, first.Messages)
	q.Want(q.stored(), "[1 1]")
	q.Must(q.settle(again, "a", queentype.AckCompleted))
	q.Want([]any{q.stored(), q.CatalogEnd(q.T, q.name)}, "[[0 0] 1]")
}

// A request with acks for many partitions has a fast path of its own.
func replayAmongOtherAcks(q topic) {
	q.push("0", "a")
	q.Must(q.settle(q.pop(9, "a1"), "a", queentype.AckDead), q.replay())
	all := []queentype.Ack{*ackOf(q.pop(9, "a1"), 'a', queentype.AckCompleted)}
	for i := range 16 {
		other := newTopic(q.StoredLog, q.other, fmt.Sprint(q.name, "-", i))
		other.push("0", "b")
		all = append(all, *ackOf(other.pop(9, "b1"), 'b', queentype.AckCompleted))
	}
	for _, acked := range q.Ack(q.T.Context(), all) {
		q.Must(acked.Err)
	}
	q.Want(q.stored(), "[0 0]")
}

func replayDeleted(q topic) {
	q.options(queentype.OptionsPatch{
		DeleteCompleted: new(true), RetryDelayMs: new(hourMs), RetryLimit: new(1), DLQDisabled: new(true), DLQAfterRetriesDisabled: new(true),
	})
	q.push("0", "abc")
	q.Must(q.settle(q.pop(9, "a1 b1 c1"), "abc", queentype.AckDead))
	q.Want(q.logStart(), 3)
	q.Must(q.replay())
	q.Want(q.lag(), "[unordered 3 0]")
	q.elsewhere().pop(9, "a1 b1 c1")
	q.Want(q.lag(), "[unordered 3 1]")
	q.expire()
	q.Must(enginetest.ErrorOf(q.ReplayDeadLetters(q.T.Context(), queentype.DeadQuery{Queue: q.name}))) // finds nothing
	p := q.pop(9, "a2 b2 c2")

	// The other broker must find the ids without the log.
	done := queentype.Transaction{Operations: []queentype.Operation{{Ack: ackOf(p, 'b', queentype.AckCompleted)}}}
	q.Must(enginetest.Transact(q.T, q.other, done).Err, q.elsewhere().settle(p, "a", queentype.AckFailed), q.settle(p, "c", queentype.AckDead))
	q.Want([]any{q.letters(), q.stored()}, "[[2:c:0:why] [2 2]]")
	q.advance(24 * time.Hour)
	q.Must(q.settle(q.pop(9, "a3"), "a", queentype.AckFailed))
	q.Want([]any{q.letters(), q.stored(), q.lag()}, "[[2:c:0:why 0:a:2:why] [2 2] [unordered 0 0]]")
	q.Must(q.replay(), q.settle(q.pop(9, "a1 c1"), "ac", queentype.AckCompleted))
	q.Want(q.stored(), "[0 0]")
}

func replayShare(q topic) {
	q.produce(3, 2)
	q.Want(q.fetch("m", 9), "0-4x1 b2 b4")
	q.Must(q.ack("m", acks(0, 4, queentype.ShareAccept, queentype.ShareReject, queentype.ShareReject, queentype.ShareAccept, queentype.ShareReject)))
	q.trim(3)
	q.produce(1)
	q.Must(q.replay())
	q.Want(q.position()[1], 4)
	// A response has records from one source.
	var got []string
	for range 3 {
		got = append(got, q.fetch("m", 9))
	}
	q.Want(got, "[5-5x1 b5 1-2x1 b2 4-4x1 b4]")
	q.Must(q.ack("m", acks(1, 2, queentype.ShareReject, queentype.ShareAccept), acks(4, 5, queentype.ShareAccept)))
	letters, _, err := q.DeadLetters(q.T.Context(), queentype.DeadQuery{Queue: q.name})
	q.Must(err)
	q.Want([]any{len(letters), letters[0].Message.Offset, letters[0].Lost, q.stored(), q.position()}, "[1 1 false [1 1] [6 0]]")
}

func replayAndSeek(q topic) {
	ctx := q.T.Context()
	q.push("0", "abc")
	q.Must(q.settle(q.pop(9, "a1 b1 c1"), "abc", queentype.AckDead), q.replay())
	q.Must(q.settle(q.pop(2, "a1 b1"), "a", queentype.AckCompleted))
	q.Must(enginetest.ErrorOf(q.Seek(ctx, q.name, q.name, "", queentype.SeekTo{End: true})))
	q.Want([]any{q.letters(), q.lag()}, "[[1:b:0:why 2:c:0:why] [unordered 0 0]]")
	q.Must(q.replay(), q.DeleteGroupOffsets(ctx, queentype.GroupDeletion{Group: q.name, Force: true}))
	q.Want(q.letters(), "[1:b:0:why 2:c:0:why]")
}

func replayRejectedAtASeek(q topic) {
	q.options(queentype.OptionsPatch{MaxDeliveries: new(1)})
	q.push("0", "a")
	q.Must(q.settle(q.pop(9, "a1"), "a", queentype.AckDead), q.replay())
	p := q.pop(9, "a1")
	// In one transaction, so that no sweep comes between the lease's end and the seek.
	q.Exec(fmt.Sprintf(`SELECT FROM share_partitions WHERE group_name = '%s' FOR UPDATE;
		UPDATE share_ranges SET due_at = 'epoch' WHERE group_name = '%[1]s';
		SELECT share_progress_write(s) FROM share_progress s WHERE group_name = '%[1]s';
		SELECT share_reset('%[1]s', '{%d}', '{1}')`, q.name, p.PartitionID))
	q.Want([]any{q.letters(), q.stored()}, "[[0:a:0:not completed after 1 deliveries; last error: its lease expired] [1 1]]")
}

func replayRefused(q topic) {
	q.push("0", "a")
	q.Must(q.settle(q.pop(9, "a1"), "a", queentype.AckDead))
	q.Must(enginetest.ErrorOf(q.Seek(q.T.Context(), q.name, q.name, "", queentype.SeekTo{Start: true})))
	q.wantErr(q.replay(), queentype.ErrPolicy)
	p := q.pop(9, "a1")
	q.wantErr(q.replay(), queentype.ErrPolicy)
	q.Must(q.settle(p, "a", queentype.AckCompleted), q.replay())
}

// A broker that has not seen a replay takes its offset for a deleted one, and another may purge its letter.
func replayAtAStaleBroker(q topic) {
	ctx := q.T.Context()
	q.push("0", "a")
	p := q.pop(9, "a1")
	q.Must(q.settle(p, "a", queentype.AckDead))
	letters, _, err := q.DeadLetters(ctx, queentype.DeadQuery{Queue: q.name})
	q.Must(err, q.replay())
	q.Must(enginetest.ErrorOf(storetest.RaiseLogStart(q.T, q.DB, p.PartitionID, 1)), q.Retention.RetainOnce(ctx)) // as retention does
	lease := store.NewUnorderedLease()
	states, err := q.DB.ShareStates(ctx, q.name, []int64{p.PartitionID})
	q.Must(err)
	got, err := q.DB.ApplyShare(ctx, lease, &store.ShareCall{
		ShareKey: store.ShareKey{Partition: p.PartitionID, Group: q.name}, Kind: store.GroupUnordered, Epoch: states[0].StoredEpoch,
		Wants:    []store.ShareWant{{Member: lease.String(), Records: 1, LockMs: time.Hour.Milliseconds(), LocksMax: 10}},
		Proposal: store.ShareProposal{Firsts: []int64{0}, Lasts: []int64{0}, Producers: []int64{store.ShareHole}},
	})
	q.Want([]any{err, got.Grants, got.State.Available}, "[<nil> [[]] [[0 0]]]")
	q.Want(fmt.Sprint(q.DB.DeleteDeadLetters(ctx, store.NewUnorderedLease(), []int64{letters[0].ID})), "0 <nil>")
	q.Want(fmt.Sprint(q.DB.SweepShare(ctx, store.ShareKey{Partition: p.PartitionID, Group: q.name})), "0 false <nil>")
	q.pop(9, "a1")
}
