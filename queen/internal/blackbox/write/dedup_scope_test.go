//go:build long

package write_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestQueueScopeStoresAnIDOnceOnEveryPath(t *testing.T) {
	eachCache(t, func(t *testing.T, e *enginetest.Broker) {
		q := newTopic(t, e.StartTasks("outbox", "timers"), headerIDs, queueWide)
		first := e.Push(t.Context(), q.messages("1/a"))[0]
		again := e.Push(t.Context(), q.messages("0/a"))[0]
		equal(t, "the original", []any{again.Status, again.Partition, again.Offset, again.MessageID}, fmt.Sprint([]any{queentype.Duplicate, "1", 0, first.MessageID}))
		q.wantPush("new 1@1, duplicate 1@1, duplicate 1@0, new 0@0", "1/b", "0/b", "0/a", "0/c")

		base, err := q.produceIDs(0, "a", "b")
		equal(t, "a batch whose originals are in another partition", []any{base, err}, "[-1 <nil>]")
		wantErr(t, enginetest.ErrorOf(q.produceIDs(1, "c", "d")), nil)

		tx := enginetest.Transact(t, e, queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(q.messages("0/d")...)}})
		equal(t, "a transaction", []any{tx.Reason, pushedText(tx.Pushed)}, "[duplicate duplicate 1@3]")
		tx = enginetest.Transact(t, e, queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(q.messages("1/e", "0/e")...)}})
		equal(t, "a repeat in a transaction", pushedText(tx.Pushed), "new 1@4, duplicate 1@4")

		q.pushFromSQL("0/e", "1/f", "0/f", "0/g")
		q.untilCommitted(`[c "g"] [a b d e "f"]`)
		q.schedule("0/f", "1/h", "0/h", "0/i")
		enginetest.UntilFired(t, e, q.name)
		q.untilCommitted(`[c "g" i] [a b d e "f" h]`)
		q.wantFound("a", "1@0 stored counts everywhere")
		timers := enginetest.Schedule(t, e, queentype.TimerOp{Queue: q.name, Key: "later", Partition: "0", ID: []byte("a"), Payload: []byte("1"), Delay: time.Minute})
		equal(t, "the forecast for a timer", timers[0].Duplicate, "true")
	})
}

func TestQueueScopeFoldsOneIDInSeveralSegmentsOfACall(t *testing.T) {
	t.Parallel()
	q := newTopic(t, openTopic(t), headerIDs, queueWide)
	errs := q.together(queentype.AppendItem{Partition: q.at(0), Batch: idBatch(t, nil, "a", "b")}, queentype.AppendItem{Partition: q.at(1), Batch: idBatch(t, nil, "b", "c")})
	wantErr(t, errors.Join(errs...), nil)
	equal(t, "messages", q.committed(), "[a b] [c]")
}

func TestRefusedWritesLeaveTheirIDsFree(t *testing.T) {
	t.Parallel()
	q := newTopic(t, openTopic(t), headerIDs, queueWide)
	idempotent := func(sequence int32, ids ...string) queentype.AppendItem {
		return queentype.AppendItem{Partition: q.at(0), Batch: idBatch(t, func(b *kmsg.RecordBatch) { b.ProducerID, b.ProducerEpoch, b.FirstSequence = 7, 0, sequence }, ids...)}
	}
	wantErr(t, q.append(idempotent(0, "a", "b")), nil)
	// The resend and the refused batch are cut out, so "e" is stored at another offset than it was claimed for.
	errs := q.together(idempotent(0, "a", "b"), idempotent(9, "c", "d"), idempotent(2, "e"))
	wantErr(t, errors.Join(errs[0], errs[2]), nil)
	wantErr(t, errs[1], queentype.ErrOutOfOrderSequence)
	wantErr(t, enginetest.ErrorOf(q.produceIDs(0, "f", "g", "h", "i")), nil) // these take the offsets that were claimed
	q.wantPush("duplicate 0@0, new 1@0, new 1@1, duplicate 0@2", "1/a", "1/c", "1/d", "1/e")
	q.wantPush("duplicate 1@0", "0/c")
}

func TestScopeChangeAppliesToLaterIDs(t *testing.T) {
	t.Parallel()
	q := newTopic(t, openTopic(t), headerIDs)
	q.wantPush("new 0@0, new 0@1", "0/old", "0/other")
	// A second broker has the old scope in its catalog.
	stale := q
	stale.e = enginetest.Open(t, storetest.Open(t, q.e.DB))
	stale.wantPush("new 1@0", "1/warm")
	q.set(queentype.OptionsPatch{DedupQueueWide: new(true)})
	q.wantFound("old", "0@0 stored counts")
	q.wantPush("duplicate 0@0, new 1@1, new 0@2", "0/old", "1/other", "0/new")
	stale.wantPush("duplicate 0@2", "1/new")
	tx := enginetest.Transact(t, stale.e, queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(q.messages("1/both", "0/both")...)}})
	equal(t, "a repeat in a transaction at the second broker", pushedText(tx.Pushed), "new 1@2, duplicate 1@2")
	q.set(queentype.OptionsPatch{DedupQueueWide: new(false)})
	q.wantPush("duplicate 0@2, new 1@3", "0/new", "1/new")
}

func TestQueueScopeKeepsTheLimitsOfTheWindow(t *testing.T) {
	t.Parallel()
	q := newTopic(t, openTopic(t), headerIDs, queueWide)
	brief := queentype.Message{Queue: q.name, Partition: "0", Value: []byte("1"), Headers: []queentype.Header{{Key: "id", Value: []byte("brief")}, {Key: "queen-dedup-ttl-ms", Value: []byte("60000")}}}
	wantErr(t, q.e.Push(t.Context(), []queentype.Message{brief})[0].Err, nil)
	q.wantPush("new 0@1, new 0@2, duplicate 0@0", "0/a", "0/b", "1/brief")
	storetest.NewClock(t, q.e.DB).Advance(2 * time.Minute)
	q.wantPush("new 1@0, duplicate 0@1", "1/brief", "1/a")
	q.set(queentype.OptionsPatch{DedupMaxIDs: new(int64(1))})
	q.wantPush("new 1@1, duplicate 0@2", "1/a", "1/b")
	storetest.NewClock(t, q.e.DB).Advance(time.Hour)
	q.wantPush("new 1@2", "1/b")
	q.wantPush("duplicate 1@2", "0/b")
}

func TestIndexedIDsExpire(t *testing.T) {
	t.Parallel()
	e := openTopic(t)
	short, long, deleted := newTopic(t, e, headerIDs, queueWide), newTopic(t, e, headerIDs, queueWide), newTopic(t, e, headerIDs, queueWide)
	long.set(queentype.OptionsPatch{DedupWindowSeconds: new(3 * 3600)})
	ids := make([]string, 6000) // more than one call deletes
	for i := range ids {
		ids[i] = fmt.Sprint(i)
	}
	for _, q := range []topic{short, long, deleted} {
		wantErr(t, enginetest.ErrorOf(q.produceIDs(0, ids...)), nil)
	}
	storetest.NewClock(t, e.DB).Advance(2 * time.Hour)
	short.wantPush("new 1@0", "1/fresh")
	deleted.exec(`UPDATE queues SET deleted_at = now() WHERE name = $1`, deleted.name)
	wantErr(t, e.Retention.RetainOnce(t.Context()), nil)
	equal(t, "ids in the index", short.number(`SELECT count(*) FROM dedup_index`), "6001")
	long.wantPush("duplicate 0@5999", "1/5999")
	short.wantPush("duplicate 1@0", "0/fresh")
}

func TestConcurrentWritersStoreEachIDOnceWithoutADeadlock(t *testing.T) {
	t.Parallel()
	const ids, writers = 600, 6
	q := newTopic(t, openTopic(t), headerIDs, queueWide)
	q.e.StartTasks("timers", "outbox")
	second := enginetest.Open(t, storetest.Open(t, q.e.DB)).StartTasks("timers", "outbox")
	var stored atomic.Int64
	var wg sync.WaitGroup
	for w := range writers {
		e := []*enginetest.Broker{q.e, second}[w%2]
		wg.Go(func() {
			for from := 0; from < ids; from += 20 {
				var places []string
				for _, i := range rand.Perm(20) {
					places = append(places, fmt.Sprint(w%2, "/", from+i))
				}
				if w >= 4 {
					other := q
					other.e = e
					other.schedule(places...)
					continue
				}
				for _, r := range e.Push(t.Context(), q.messages(places...)) {
					if r.Err != nil {
						t.Error(r.Err)
					} else if r.Status == queentype.Queued {
						stored.Add(1)
					}
				}
			}
		})
	}
	wg.Wait()
	enginetest.UntilFired(t, q.e, q.name)
	equal(t, "messages", q.number(`SELECT sum(records) FROM log_segments`), fmt.Sprint(ids))
	if stored.Load() == 0 {
		t.Error("no push has stored a message")
	}
	equal(t, "deadlocks", q.number(`SELECT deadlocks FROM pg_stat_database WHERE datname = current_database()`), "0")
}

func TestLockedIDDelaysNoOtherPartitionOfItsCall(t *testing.T) {
	t.Parallel()
	e := openTopic(t)
	q, other := newTopic(t, e, headerIDs, queueWide), newTopic(t, e)
	q.wantPush("new 0@0", "0/a")
	tx, err := storetest.Pool(t, e.DB).Begin(t.Context())
	wantErr(t, err, nil)
	defer func() { _ = tx.Rollback(t.Context()) }()
	wantErr(t, enginetest.ErrorOf(tx.Exec(t.Context(), `SELECT FROM dedup_index FOR UPDATE`)), nil)
	pending := e.Append(t.Context(), []queentype.AppendItem{{Partition: q.at(1), Batch: idBatch(t, nil, "a", "b")}, other.plain("x")})
	wantErr(t, enginetest.ErrorOf(pending[1].Result(t.Context())), nil)
	poll.Until(t, "the isolated flush waits", func() bool {
		return q.number(`SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'`) > 0
	})
	wantErr(t, tx.Rollback(t.Context()), nil)
	wantErr(t, enginetest.ErrorOf(pending[0].Result(t.Context())), nil)
	equal(t, "messages", q.committed(), "[a] [b]")
}

func TestResentUpdateCannotOverwriteANewerOneInACompactedTopic(t *testing.T) {
	t.Parallel()
	e := openTopic(t)
	enginetest.CompactedTopic(t, e, "prices", headerIDs)
	update := func(id, price string) queentype.Message {
		return queentype.Message{Queue: "prices", Key: []byte("k"), Value: []byte(price), Headers: []queentype.Header{{Key: "id", Value: []byte(id)}}}
	}
	old := func() []byte {
		return recordsBatch(t, kmsg.Record{Key: []byte("k"), Value: []byte("1"), Headers: []kmsg.Header{{Key: "id", Value: []byte("v1")}}})
	}
	enginetest.AppendBatch(t, e, enginetest.At("prices", 0), old())
	newer := e.Push(t.Context(), []queentype.Message{update("v2", "2")})[0]
	enginetest.AppendPairs(t, e, "prices", enginetest.KeyValue("last", "0"))
	enginetest.CompactNow(t, e)
	equal(t, "the base offset of the resend", enginetest.AppendBatch(t, e, enginetest.At("prices", 0), old()).BaseOffset, "0")
	got := e.Push(t.Context(), []queentype.Message{update("v1", "1"), update("v2", "2")})
	equal(t, "pushes", []any{pushedText(got), got[0].MessageID, got[1].MessageID == newer.MessageID}, "[duplicate 0@0, duplicate 0@1 00000000-0000-0000-0000-000000000000 true]")
	tx := enginetest.Transact(t, e, queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(update("v1", "1"), update("v2", "2"))}})
	equal(t, "the message ids in a transaction", []any{tx.Pushed[0].MessageID, tx.Pushed[1].MessageID}, fmt.Sprint([]any{got[0].MessageID, newer.MessageID}))
	enginetest.CompactNow(t, e)
	equal(t, "values", valuesOf(enginetest.FetchAll(t, e, "prices", "0")), "[2 0]")
	wantErr(t, enginetest.ErrorOf(e.Configure(t.Context(), "prices", queentype.OptionsPatch{Merge: true, DedupSource: new("key")})), queentype.ErrInvalidConfig)
}
