//go:build long

package consume_test

import (
	"context"
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

const accept, release, reject, renew = queentype.ShareAccept, queentype.ShareRelease, queentype.ShareReject, queentype.ShareRenew

func TestShareGroup(t *testing.T) {
	t.Parallel()
	runCases(t, map[string]func(topic){
		"limits": fetchLimits, "lock limit": lockLimit, "invalid acks": invalidAcks, "last attempt": lastAttempt,
		"sessions": sessions, "waiting": waitingFetch, "read committed": readCommitted, "uncommitted rejects": uncommittedRejects,
		"compaction": compaction, "log start": logStart, "first position": firstPosition, "offsets": alterOffsets,
		"names": nameConflicts, "deleted topic": deletedTopic, "competition": competingMembers,
	})
}

// A share fetch needs two waiter slots per partition.
func TestAShareFetchWithoutWaiterSlotsPolls(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	log := enginetest.OpenStoredLog(t, db, func(c *queen.Config) { c.WaitersMax = 1 })
	waitingFetch(newTopic(log, enginetest.Open(t, storetest.Open(t, db)), "t"))
}

func fetchLimits(q topic) {
	q.produce(4, 4, 4, 4)
	q.Want(q.fetch("a", 2), "0-1x1 b3")
	r := q.request("b", 3)
	r.RecordLimit = false
	q.Want(q.elsewhere().send(r), "2-7x1 b3 b7")
	r.MaxRecords, r.MaxBytes = math.MaxInt32, 1
	r.Acks = []queentype.ShareAcks{{Partition: q.at(0), Batches: []queentype.ShareAckBatch{acks(2, 7, accept)}}}
	q.Want(q.send(r), "8-11x1 b11")
	q.Want(q.position(), "[0 10]")
	q.Want(q.lag(), "[share 10 2]")
	q.Must(q.ack("a", acks(0, 1, accept, release)))
	enginetest.AppendBatch(q.T, q.Broker, q.at(1), enginetest.KafkaBatch(q.T, 1))
	r = q.request("c", 10)
	r.Partitions = append(r.Partitions, q.at(1))
	q.Want(q.send(r), "1-1x2 12-15x1 b3 b15 0-0x1 b0")
}

func lockLimit(q topic) {
	q.set("share.partition.max.record.locks", "100")
	q.produce(150)
	q.Want(q.fetch("a", 500), "0-99x1 b149")
	calls := q.Count("calls")
	q.Want(q.fetch("b", 500), "")
	q.Want(q.Count("calls"), calls)
	q.Must(q.ack("a", acks(1, 2, release, accept)))
	q.Want(q.fetch("b", 500), "1-1x2 100-100x1 b149")
}

func invalidAcks(q topic) {
	q.set("share.renew.acknowledge.enable", "false")
	q.produce(4)
	q.Want(q.fetch("a", 3), "0-2x1 b3")
	valid := acks(0, 0, accept)
	for _, bad := range []queentype.ShareAckBatch{valid, acks(2, 1, accept), acks(-1, 1, accept), acks(1, 1), acks(1, 1, 5), acks(1, 1, -1), acks(1, 1, accept, accept)} {
		q.wantErr(q.ack("a", valid, bad), queentype.ErrInvalidRequest)
	}
	for _, bad := range []queentype.ShareAckBatch{acks(1, 3, accept), acks(1, math.MaxInt64, reject), acks(1, 1, renew)} {
		q.wantErr(q.ack("a", valid, bad), queentype.ErrRecordState)
	}
	q.wantErr(q.ack("b", valid), queentype.ErrRecordState)
	q.wantErr(q.ack("a\x00", valid), queentype.ErrInvalidRequest)
	q.set("share.renew.acknowledge.enable", "true")
	q.Must(q.ack("a", acks(0, 0, renew)))
	q.Want(q.Count("(SELECT DISTINCT group_name, due_at FROM share_ranges) r WHERE group_name = '"+q.name+"'"), 2)
	q.Must(q.elsewhere().ack("a", acks(0, 2, accept)))
}

func lastAttempt(q topic) {
	q.set("share.delivery.count.limit", "2")
	q.produce(4)
	q.Want(q.fetch("a", 9), "0-3x1 b3")
	q.Must(q.ack("a", acks(0, 0, reject)))
	q.expire()
	q.Want(q.fetch("b", 9), "1-1x2 b3")
	q.Must(q.ack("b", acks(1, 1, release)))
	q.Want(q.fetch("b", 9), "2-2x2 b3")
	q.set("queen.dead.letters.enable", "false")
	q.Want(q.fetch("b", 9), "3-3x2 b3")
	q.expire()
	q.runTask("lock_expiry")
	q.Want(q.rows("share_ranges"), 0)
	q.Want(q.letters(), "[0:v0:1:rejected by the consumer 1:v1:2:not completed after 2 deliveries 2:v2:2:not completed after 2 deliveries; last error: its lease expired]")
}

func sessions(q topic) {
	q.produce(2)
	q.Want(q.fetch("a", 1), "0-0x1 b1")
	r := q.request("a", 1)
	r.Session = uuid.New()
	q.Want(q.send(r), "1-1x1 b1")
	q.Must(q.CloseShareSession(q.T.Context(), r.Consumer, []queentype.PartitionRef{q.at(0), q.at(1), q.at(9)}))
	q.Want(q.fetch("b", 9), "1-1x2 b1")
}

func waitingFetch(q topic) {
	wakes := func(event func(), want string) {
		q.T.Helper()
		r, got := q.request("a", 1), make(chan string, 1)
		r.MaxWait = time.Minute
		go func() { got <- q.send(r) }()
		q.Want(q.fetch("b", 1), "")
		event()
		q.Want(<-got, want)
	}
	wakes(func() { q.produce(1) }, "0-0x1 b0")
	wakes(func() { q.Must(q.ack("a", acks(0, 0, release))) }, "0-0x2 b0")
	wakes(func() { q.Must(q.elsewhere().ack("a", acks(0, 0, release))) }, "0-0x3 b0")
	wakes(q.expire, "0-0x4 b0")
	wakes(func() { q.elsewhere().produce(1) }, "1-1x1 b1")
}

func readCommitted(q topic) {
	q.set("share.isolation.level", "read_committed")
	q.begin("aborted")(false)
	end := q.begin("committed")
	q.produce(1)
	q.Want(q.fetch("a", 9), "")
	q.Want(q.position(), "[2 2]")
	end(true)
	q.Want(q.fetch("a", 2), "2-3x1 b2 b3")
	q.Must(q.ack("a", acks(2, 3, accept)))
	q.Want(q.fetch("a", 9), "")
	q.Want(q.position(), "[5 0]")
}

func uncommittedRejects(q topic) {
	deleted, aborted, committed := q.begin("deleted"), q.begin("aborted"), q.begin("committed")
	q.produce(1)
	q.Want(q.fetch("a", 9), "0-3x1 b0 b1 b2 b3")
	q.Must(q.ack("a", acks(0, 3, reject)))
	q.Want(q.letters(), "[3:v0:1:rejected by the consumer]")
	q.Must(q.Truncate(q.T.Context(), []queentype.Truncation{{Partition: q.at(0), Before: 1}})[0].Err)
	deleted(true)
	aborted(false)
	committed(true)
	q.Must(q.DeleteGroup(q.T.Context(), q.name, store.Fence{}))
	q.Want(q.letters()[1:], "[2:committed:1:rejected by the consumer]")
}

func compaction(q topic) {
	q.configure(`cleanup_compact = true, dirty_ratio_min = 0, configs = '{"segment.bytes": "14"}'`)
	for _, keys := range []string{"abcd", "e", "be", "z"} {
		var pairs []enginetest.Pair
		for _, key := range keys {
			pairs = append(pairs, enginetest.KeyValue(string(key), string(key)))
		}
		enginetest.AppendPairs(q.T, q.Broker, q.name, pairs...)
	}
	q.Want(q.elsewhere().fetch("a", 3), "0-2x1 b3")
	enginetest.CompactNow(q.T, q.Broker)
	q.Must(q.ack("a", acks(0, 2, release)))
	q.Want(q.fetch("a", 9), "0-0x2 2-2x2 3-3x1 5-7x1 b3 b6 b7")
	q.Must(q.ack("a", acks(0, 0, accept), acks(2, 3, reject, accept), acks(5, 7, accept)))
	q.Want([]any{q.position(), q.letters()}, "[[8 0] [2:c:2:rejected by the consumer]]")
}

func logStart(q topic) {
	q.produce(2, 2, 2)
	q.Want(q.fetch("a", 2), "0-1x1 b1")
	q.Must(q.ack("a", acks(0, 0, release)), q.other.Truncate(q.T.Context(), []queentype.Truncation{{Partition: q.at(0), Before: 5}})[0].Err)
	q.Want(q.fetch("b", 9), "5-5x1 b5")
	q.Must(q.ack("a", acks(1, 1, accept)))
	q.Want(q.position(), "[5 1]")
}

func firstPosition(q topic) {
	ctx := q.T.Context()
	q.begin("from 1970")(true)
	q.produce(1)
	defer q.begin("open")(true)
	for _, c := range [][3]string{
		{"earliest", "read_uncommitted", "[0 4]"},
		{"latest", "read_uncommitted", "[4 0]"},
		{"latest", "read_committed", "[3 1]"},
		{"by_duration:PT1H", "read_uncommitted", "[1 3]"},
	} {
		q.Want(q.position(), "[-1 -1]")
		for _, reset := range []string{c[0], "latest"} { // only the first counts
			q.set("share.auto.offset.reset", reset, "share.isolation.level", c[1])
			q.Must(q.other.InitShareGroup(ctx, q.name, []queentype.QueueRef{{Name: q.name}, {Name: "unknown"}}))
			q.Want(q.position(), c[2])
		}
		q.Must(q.DeleteGroup(ctx, q.name, store.Fence{}))
	}
	grown := q.name + "-grown"
	enginetest.PushTo(q.T, q.Broker, grown, "first", 2)
	q.Must(q.InitShareGroup(ctx, q.name, []queentype.QueueRef{{Name: grown}}))
	enginetest.PushTo(q.T, q.Broker, grown, "second", 1)
	r := q.request("a", 9)
	r.Partitions = []queentype.PartitionRef{enginetest.At(grown, 0), enginetest.At(grown, 1)}
	q.Want(q.send(r), "0-0x1 b0")
}

func alterOffsets(q topic) {
	ctx, topics := q.T.Context(), []queentype.QueueRef{{Name: q.name}}
	joined := func(errs []error, err error) error { return errors.Join(append(errs, err)...) }
	alter := func(fence store.Fence, start int64) error {
		return joined(q.other.AlterShareOffsets(ctx, q.name, fence, []queentype.ShareOffset{{Partition: q.at(0), Start: start}}))
	}
	refused := func(fence store.Fence, want error) {
		q.wantErr(alter(fence, 0), want)
		q.wantErr(joined(q.DeleteShareOffsets(ctx, q.name, fence, topics)), want)
		q.wantErr(q.DeleteGroup(ctx, q.name, fence), want)
	}
	q.produce(4)
	q.wantErr(joined(q.DeleteShareOffsets(ctx, q.name, store.Fence{}, topics)), queentype.ErrUnknownGroup)
	q.Must(alter(store.Fence{}, 2))
	q.Want(q.fetch("a", 1), "2-2x1 b3")
	refused(store.Fence{}, queentype.ErrGroupNotEmpty)
	q.expire()
	refused(store.Fence{Epoch: math.MaxInt32}, queentype.ErrNotCoordinator)
	q.wantErr(alter(store.Fence{}, -1), queentype.ErrInvalidRequest)
	q.Must(alter(store.Fence{}, 1))
	q.Want(q.fetch("a", 9), "1-3x1 b3")
	q.expire()
	q.Must(alter(store.Fence{}, 99))
	all, err := q.ShareOffsets(ctx, q.name, nil)
	q.Want([]any{err, len(all), all[0].Start}, "[<nil> 2 4]")
	q.Must(joined(q.DeleteShareOffsets(ctx, q.name, store.Fence{}, topics)))
	q.wantErr(joined(q.DeleteShareOffsets(ctx, q.name, store.Fence{}, topics)), queentype.ErrUnknownQueue)
	q.Must(q.DeleteGroup(ctx, q.name, store.Fence{}))
	q.Want(q.rows("share_groups")+q.rows("share_partitions")+q.rows("share_progress")+q.rows("subscriptions"), 0)
}

func nameConflicts(q topic) {
	ctx := q.T.Context()
	pop := func(ordered bool) func() error {
		return func() error {
			return enginetest.ErrorOf(q.Pop(ctx, queentype.PopRequest{Queue: q.name, Group: q.name, Ordered: &ordered, AutoAck: true}))
		}
	}
	uses := []struct {
		kind string
		use  func() error
	}{
		{"share", func() error { return q.InitShareGroup(ctx, q.name, nil) }},
		{"unordered", pop(false)},
		{"ordered", pop(true)},
		{"ordered", func() error {
			return enginetest.ErrorOf(q.CommitOffsets(ctx, q.name, store.Fence{}, []queentype.Cursor{{Partition: q.at(0), Epoch: -1}}))
		}},
	}
	for range 2 { // without messages, then with
		for _, first := range uses {
			q.Must(first.use())
			for _, second := range uses {
				if err := second.use(); first.kind == second.kind {
					q.Must(err)
				} else {
					q.wantErr(err, queentype.ErrGroupType)
				}
			}
			q.Must(q.DeleteGroup(ctx, q.name, store.Fence{}))
		}
		q.produce(9)
	}
}

func deletedTopic(q topic) {
	q.produce(2)
	q.Want(q.fetch("a", 1), "0-0x1 b1")
	q.Must(enginetest.ErrorOf(q.other.DeleteQueue(q.T.Context(), q.at(0).Queue)), q.Retention.RetainOnce(q.T.Context()))
	q.Want(q.rows("share_partitions")+q.rows("share_progress")+q.rows("share_ranges"), 0)
	got, err := q.ShareFetch(q.T.Context(), q.request("a", 1))
	q.Must(err)
	err = got.Partitions[0].Err
	q.Want(errors.Is(err, queentype.ErrUnknownQueue) || errors.Is(err, queentype.ErrUnknownQueueID), true)
}

// competingMembers checks that members on two brokers get each record exactly once.
func competingMembers(q topic) {
	const total = 1000
	q.produce(100, 1, 299, 600)
	ctx, cancel := context.WithTimeout(q.T.Context(), time.Minute)
	defer cancel()
	var seen [total]atomic.Int32
	var received atomic.Int32
	var wg sync.WaitGroup
	for _, member := range "abcdefgh" {
		q = q.elsewhere()
		via, r := q, q.request(string(member), 7)
		wg.Go(func() {
			for r.MaxWait = time.Minute; ctx.Err() == nil; {
				got, err := via.ShareFetch(ctx, r)
				err = errors.Join(append(got.AckErrs, err)...)
				if err != nil {
					if ctx.Err() == nil {
						via.T.Error(err)
					}
					return
				}
				r.Acks = []queentype.ShareAcks{{Partition: via.at(0)}}
				for _, a := range got.Partitions[0].Acquired {
					r.Acks[0].Batches = append(r.Acks[0].Batches, acks(a.First, a.Last, accept))
					for o := a.First; o <= a.Last; o++ {
						seen[o].Add(1)
						if received.Add(1) == total {
							cancel()
						}
					}
				}
			}
		})
	}
	wg.Wait()
	for o := range seen {
		q.Want([]any{o, seen[o].Load()}, []int{o, 1})
	}
}
