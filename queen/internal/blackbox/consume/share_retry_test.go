//go:build long

package consume_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestRetriesOfAJobQueue(t *testing.T) {
	t.Parallel()
	runCases(t, map[string]func(topic){
		"backoff": backoff, "jitter": jitter, "delay of an ack": ackDelay, "wake": retryWakesAPop, "turns": retriesTakeTurns,
		"seek": seekEndsRetries, "age": delayedAge, "delete completed": deleteCompleted, "lock limit": retriesAtTheLockLimit,
		"default kind": defaultKind, "repeated acks": repeatedAcks,
	})
}

// options changes the queue's options, and makes it a job queue whose groups are unordered. With deleteCompleted,
// the topic's own group becomes its workers.
func (q topic) options(p queentype.OptionsPatch) {
	if p.DeleteCompleted != nil {
		p.WorkerGroups = &[]string{q.name}
	}
	p.Merge, p.Order, p.Converting = true, new(queentype.OrderNone), true // existing groups keep their order
	q.Must(enginetest.ErrorOf(q.Configure(q.T.Context(), q.name, p)))
}

func (q topic) delay(p queentype.Popped, id rune, status queentype.AckStatus, d time.Duration) error {
	ack := ackOf(p, id, status)
	ack.Delay = &d
	return q.Ack(q.T.Context(), []queentype.Ack{*ack})[0].Err
}

// waits lists each waiting message as offset:hours, rounded to hours so that a slow test does not matter.
func (q topic) waits() string {
	return enginetest.Query[string](q.T, q.DB, `SELECT COALESCE(string_agg(record_offset || ':' || round(extract(epoch FROM due_at - now()) / 3600), ' '
		ORDER BY record_offset), '') FROM share_retries WHERE group_name = $1`, q.name)
}

// advance lets time pass, and tells the broker as its own timers would.
func (q topic) advance(d time.Duration) {
	storetest.NewClock(q.T, q.DB).Advance(d)
	p, err := q.Catalog.Partition(q.T.Context(), q.at(0))
	q.Must(err)
	q.ReadySet.OnWrite(p)
}

// pushMany stores n messages in partition 0.
func (q topic) pushMany(prefix string, n int) {
	msgs := make([]queentype.Message, n)
	for i := range msgs {
		msgs[i] = enginetest.Msg(q.name, "0", fmt.Sprint(prefix, i), prefix)
	}
	for _, p := range q.Push(q.T.Context(), msgs) {
		q.Must(p.Err)
	}
}

// take pops up to batch messages, whichever they are.
func (q topic) take(batch int) queentype.Popped {
	got, err := q.Pop(q.T.Context(), q.popRequest(batch))
	q.Must(err)
	return append(got, queentype.Popped{})[0]
}

const hourMs = int64(time.Hour / time.Millisecond)

func backoff(q topic) {
	q.options(queentype.OptionsPatch{RetryLimit: new(4), RetryDelayMs: new(2 * hourMs), RetryBackoff: new(2.5), RetryDelayMaxMs: new(20 * hourMs)})
	q.push("0", "a")
	for i, want := range []string{"0:2", "0:5", "0:12", "0:20"} { // 12.5 hours have just begun
		q.Must(q.settle(q.pop(9, fmt.Sprint("a", i+1)), "a", queentype.AckFailed))
		q.Want([]any{q.waits(), q.lag()}, []any{want, "[unordered 1 0]"})
		q.elsewhere().pop(9, "")
		q.advance(24 * time.Hour)
	}
	q.Must(q.settle(q.pop(9, "a5"), "a", queentype.AckFailed))
	q.Want([]any{q.waits(), q.letters(), q.lag()}, "[ [0:a:5:why] [unordered 0 0]]")
}

func jitter(q topic) {
	q.options(queentype.OptionsPatch{RetryDelayMs: new(100 * hourMs), RetryJitter: new(20)})
	q.pushMany("a", 1000)
	enginetest.AckAll(q.T, q.Broker, q.take(1000), queentype.AckFailed)
	q.Want(enginetest.Query[[]int](q.T, q.DB, `SELECT ARRAY[min(h), max(h), count(DISTINCT h)]::integer[]
		FROM (SELECT round(extract(epoch FROM due_at - now()) / 3600) AS h FROM share_retries WHERE group_name = $1) r`, q.name), "[80 100 21]")
}

func ackDelay(q topic) {
	q.options(queentype.OptionsPatch{RetryDelayMs: new(2 * hourMs), RetryLimit: new(1)})
	q.push("0", "abcde")
	p := q.pop(9, "a1 b1 c1 d1 e1")
	q.wantErr(q.delay(p, 'a', queentype.AckCompleted, time.Hour), queentype.ErrInvalidRequest)
	q.wantErr(q.delay(p, 'a', queentype.AckFailed, 91*24*time.Hour), queentype.ErrInvalidRequest)
	inTransaction := ackOf(p, 'e', queentype.AckRetry)
	inTransaction.Delay = new(9 * time.Hour)
	q.Must(q.delay(p, 'a', queentype.AckFailed, 5*time.Hour), q.elsewhere().delay(p, 'b', queentype.AckRetry, 7*time.Hour),
		q.delay(p, 'c', queentype.AckFailed, 0), q.settle(p, "d", queentype.AckRetry),
		enginetest.Transact(q.T, q.Broker, queentype.Transaction{Operations: []queentype.Operation{{Ack: inTransaction}}}).Err)
	q.Want(q.waits(), "0:5 1:7 4:9")
	q.Must(q.settle(q.pop(9, "c2 d2"), "cd", queentype.AckCompleted))
	page, err := q.GroupPositions(q.T.Context(), queentype.PositionsQuery{Group: q.name})
	q.Must(err)
	for offset, want := range []bool{false, false, true, true, false} {
		completed, _ := page.Partitions[0].Status(int64(offset))
		q.Want(completed, want)
	}
	q.Want(page.Partitions[0].Position, 0)

	q.advance(8 * time.Hour)
	q.Must(q.settle(q.pop(9, "a2 b2"), "ab", queentype.AckFailed)) // only a has failed before
	q.Want([]any{q.waits(), q.letters()}, "[1:2 4:1 [0:a:2:why]]")
}

func retryWakesAPop(q topic) {
	q.options(queentype.OptionsPatch{RetryBackoff: new(2.0)})
	q.push("0", "a")
	r := q.popRequest(1)
	r.Wait = time.Minute
	p, failed := q.pop(1, "a1"), time.Now()
	q.Must(q.settle(p, "a", queentype.AckFailed))
	p = q.elsewhere().popWith(r, "a2")
	q.Want(time.Since(failed) >= time.Second, true) // the first delay if there is no retryDelay
	q.Must(q.delay(p, 'a', queentype.AckRetry, 50*time.Millisecond))
	q.popWith(r, "a3")
}

func retriesTakeTurns(q topic) {
	q.options(queentype.OptionsPatch{RetryDelayMs: new(hourMs)})
	q.push("0", "abcd")
	q.Must(q.settle(q.pop(9, "a1 b1 c1 d1"), "abcd", queentype.AckFailed))
	q.advance(24 * time.Hour)
	q.push("0", "wxyz")
	q.Want(strings.Count(describe(q.take(1), q.take(1), q.take(1), q.take(1)), "2"), 2) // second deliveries
}

func seekEndsRetries(q topic) {
	q.options(queentype.OptionsPatch{RetryDelayMs: new(hourMs)})
	q.push("0", "ab")
	q.Must(q.settle(q.pop(9, "a1 b1"), "ab", queentype.AckFailed))
	q.Must(enginetest.ErrorOf(q.Seek(q.T.Context(), q.name, q.name, "0", queentype.SeekTo{Offset: new(int64(1))})))
	q.Want([]any{q.waits(), q.lag()}, "[ [unordered 1 0]]")
	q.Must(q.settle(q.pop(9, "b1"), "b", queentype.AckFailed))
	q.Must(q.DeleteGroupOffsets(q.T.Context(), queentype.GroupDeletion{Group: q.name, Force: true}))
	q.Want(q.waits(), "")
}

// ageHours returns the group's lag in time, in whole hours.
func (q topic) ageHours() int {
	count, err := q.CountQueue(q.T.Context(), q.name)
	q.Must(err)
	return int(count.Groups[0].OldestAge.Round(time.Hour).Hours())
}

func (q topic) backdate(hours int) {
	q.Exec(`UPDATE log_segments SET created_at = created_at - make_interval(hours => $2)
		WHERE partition_id IN (SELECT p.id FROM log_partitions p, queues q WHERE q.id = p.queue_id AND q.name = $1)`, q.name, hours)
}

func delayedAge(q topic) {
	q.options(queentype.OptionsPatch{RetryDelayMs: new(hourMs)})
	q.push("0", "ab")
	q.backdate(10)
	p := q.pop(9, "a1 b1")
	q.Must(q.settle(p, "a", queentype.AckFailed))
	q.Want(q.ageHours(), 10) // b is late
	q.Must(q.settle(p, "b", queentype.AckCompleted))
	q.Want(q.ageHours(), 0)
	q.advance(3 * time.Hour)
	q.Want(q.ageHours(), 2)
	q.pop(9, "a2")
	q.Want(q.ageHours(), 2)
	q.push("0", "c")
	q.backdate(6)
	q.Want(q.ageHours(), 6)
	q.options(queentype.OptionsPatch{DelaySeconds: new(3 * 3600)})
	q.Want(q.ageHours(), 3)
}

func (q topic) logStart() int64 {
	q.Must(q.Retention.RetainOnce(q.T.Context()))
	return enginetest.Query[int64](q.T, q.DB, `SELECT start_offset FROM partition_info WHERE queue = $1 AND partition_number = 0`, q.name)
}

func deleteCompleted(q topic) {
	q.options(queentype.OptionsPatch{DeleteCompleted: new(true), RetryDelayMs: new(hourMs), RetentionGroups: &[]string{q.name + "-audit"}})
	q.push("0", "abcd")
	q.Want(q.logStart(), 0) // no group has read it
	audit := q.popWith(queentype.PopRequest{Queue: q.name, Group: q.name + "-audit", Batch: 9, Ordered: new(true)}, "a1 b1 c1 d1")
	p := q.pop(9, "a1 b1 c1 d1")
	q.Must(q.settle(p, "abd", queentype.AckCompleted), q.settle(p, "c", queentype.AckFailed))
	q.Want(q.logStart(), 0)
	q.Must(q.settle(audit, "a", queentype.AckCompleted))
	q.Want(q.logStart(), 1)
	q.Must(q.settle(audit, "bcd", queentype.AckCompleted))
	q.Want(q.logStart(), 2) // c waits for its retry
	q.advance(24 * time.Hour)
	q.Must(q.settle(q.pop(9, "c2"), "c", queentype.AckCompleted))
	q.popWith(queentype.PopRequest{Queue: q.name, Group: q.name + "-late", FromEnd: true}, "")
	q.Want(q.logStart(), 4)

	// Retention by time or a purge takes a waiting message with it.
	q.push("0", "e")
	q.Must(q.settle(q.pop(9, "e1"), "e", queentype.AckFailed))
	q.trim(5)
	q.runTask("lock_expiry")
	q.Want(q.waits(), "")
	q.Want(enginetest.DepthOf(q.T, q.Broker, q.name, &q.name), " 0=0 1=0")
}

// trim deletes the offsets of partition 0 below a given one.
func (q topic) trim(before int64) {
	q.Must(q.Truncate(q.T.Context(), []queentype.Truncation{{Partition: q.at(0), Before: before}})[0].Err, q.Retention.RetainOnce(q.T.Context()))
}

func retriesAtTheLockLimit(q topic) {
	q.options(queentype.OptionsPatch{RetryDelayMs: new(hourMs)})
	q.push("0", "abc")
	q.Must(q.settle(q.pop(9, "a1 b1 c1"), "abc", queentype.AckFailed))
	q.pushMany("x", store.AckedMax-1)
	r := q.popRequest(store.AckedMax)
	r.Lease = 24 * time.Hour
	held := enginetest.PopBatch(q.T, q.Broker, r)
	q.advance(2 * time.Hour)
	q.pop(9, "a2")
	q.pop(9, "")
	enginetest.AckAll(q.T, q.Broker, held, queentype.AckCompleted)
	q.pop(9, "b2 c2")
}

func defaultKind(q topic) {
	ctx := q.T.Context()
	q.push("0", "abc")
	pop := func(group, want string) { q.popWith(queentype.PopRequest{Queue: q.name, Group: group}, want) }
	pop("old", "a1")
	q.Must(enginetest.ErrorOf(q.CommitOffsets(ctx, "offsets", store.Fence{}, []queentype.Cursor{{Partition: q.at(0), Epoch: -1}})))
	q.options(queentype.OptionsPatch{})
	q.Must(enginetest.ErrorOf(q.Seek(ctx, "kafka", q.name, "0", queentype.SeekTo{End: true})))
	q.Must(enginetest.ErrorOf(q.Seek(ctx, "", q.name, "0", queentype.SeekTo{Offset: new(int64(1))})))
	q.popWith(queentype.PopRequest{Queue: q.name, Group: "asked", Ordered: new(true)}, "a1")
	pop("", "b1")
	pop("", "c1")
	pop("old", "")
	pop("offsets", "a1")
	pop("new", "a1")
	q.commitAs("kafka", 1)
	count, err := q.CountQueue(ctx, q.name)
	q.Must(err)
	var kinds []string
	for _, g := range count.Groups {
		kinds = append(kinds, g.Group+":"+string(g.Kind))
	}
	q.Want(kinds, "[:unordered asked:ordered kafka:ordered new:unordered offsets:ordered old:ordered]")
}

func repeatedAcks(q topic) {
	ctx := q.T.Context()
	q.options(queentype.OptionsPatch{RetryDelayMs: new(hourMs), DeleteCompleted: new(true)})
	q.push("0", "abcd")
	p, last := q.pop(3, "a1 b1 c1"), q.pop(1, "d1")
	q.Must(q.settle(p, "a", queentype.AckCompleted), q.settle(p, "b", queentype.AckFailed), q.settle(p, "c", queentype.AckDead), q.settle(last, "d", queentype.AckCompleted))
	q.Want(q.logStart(), 1)
	for _, at := range []topic{q, q.elsewhere()} {
		carried := q.popRequest(1)
		carried.Acks = &queentype.PopAcks{Acks: []queentype.Ack{*ackOf(last, 'd', queentype.AckCompleted)}}
		at.popWith(carried, "")
		q.Must(at.settle(p, "a", queentype.AckCompleted), at.settle(last, "d", queentype.AckCompleted), carried.Acks.Results[0].Err)
		for _, id := range []string{"b", "c", "d"} { // waiting, dead-lettered, and of another lease
			q.Want(at.settle(p, id, queentype.AckCompleted) == nil, false)
		}
		q.wantErr(at.settle(p, "a", queentype.AckFailed), queentype.ErrLeaseLost)
		again := queentype.Transaction{Operations: []queentype.Operation{{Ack: ackOf(p, 'a', queentype.AckCompleted)}}}
		q.Want(enginetest.Transact(q.T, at.Broker, again).Reason, "ack_rejected")
	}
	q.Exec(`UPDATE leases SET until = now() WHERE id = $1`, last.LeaseID)
	q.wantErr(q.settle(last, "d", queentype.AckCompleted), queentype.ErrLeaseLost)
	q.Must(enginetest.ErrorOf(q.Seek(ctx, q.name, q.name, "", queentype.SeekTo{End: true})))
	q.wantErr(q.settle(p, "b", queentype.AckCompleted), queentype.ErrLeaseLost)
}
