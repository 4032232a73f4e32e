//go:build long

package write_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/testkit/poll"
	"queenmq/dedup"
	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// eachScope runs a test on a topic of each scope. other is a partition in which the ids of partition 0 count.
func eachScope(t *testing.T, test func(q topic, other int32, v2 bool)) {
	eachCache(t, func(t *testing.T, e *enginetest.Broker) {
		for _, v2 := range []bool{false, true} {
			test(newTopic(t, e, headerIDs), 0, v2)
			test(newTopic(t, e, headerIDs, queueWide), 1, v2)
		}
	})
}

// stored lists the committed values of both partitions.
func (q topic) stored() string {
	return strings.Join(strings.Fields(strings.NewReplacer("[", "", "]", "").Replace(q.committed())), " ")
}

func TestIDCountsOnceItsTransactionCommits(t *testing.T) {
	eachScope(t, func(q topic, other int32, v2 bool) {
		t := q.t
		a, b := q.producer("a", v2), q.producer("b", v2)
		a.sendIDs(nil, 0, "x", "y", "x").sendIDs(nil, other, "y")
		b.sendIDs(queentype.ErrIDHeld, other, "z", "x")
		wantErr(t, enginetest.ErrorOf(q.produceIDs(other, "y")), queentype.ErrIDHeld)
		a.end(commit)
		b.sendIDs(nil, other, "z", "x").end(commit)
		wantErr(t, enginetest.ErrorOf(q.produceIDs(other, "y")), nil)
		equal(t, "messages", q.stored(), "x y z")
		equal(t, "waits", q.number(`SELECT count(*) FROM transaction_waits`), "0")
	})
}

func TestAbortReleasesItsIDs(t *testing.T) {
	eachScope(t, func(q topic, other int32, v2 bool) {
		t := q.t
		p, neighbor := q.producer("p", v2), q.producer("neighbor", v2)
		p.sendIDs(nil, 0, "kept").end(commit)
		// One row holds the ids of two transactions and of a plain batch.
		wantErr(t, errors.Join(q.together(p.idItem(0, p.sequences[0], "x", "y"), neighbor.idItem(0, 0, "n"), queentype.AppendItem{Partition: q.at(0), Batch: idBatch(t, nil, "plain")})...), nil)
		p.sequences[0] += 2
		everywhere := []string{"", " everywhere"}[other]
		q.wantFound("x", "0@2 open counts"+everywhere)
		p.end(abort)
		neighbor.end(commit)
		q.wantFound("x", "")
		p.sendIDs(nil, 0, "kept", "x", "n", "plain").end(commit)
		q.wantFound("x", "0@9 stored counts"+everywhere)
		equal(t, "messages", q.stored(), "kept n plain x")
		byHash, _, err := q.e.DB.ResolveIDs(t.Context(), q.partition(0).ID, 0, [][16]byte{dedup.Of([]byte("x")), dedup.Of([]byte("y"))}, nil)
		equal(t, "the offsets for an ack", []any{byHash, err}, "[[9 -1] <nil>]")

		// The abort outlasts its marker.
		q.exec(`DELETE FROM log_segments WHERE partition_id = $1 AND end_offset < 8`, q.partition(0).ID)
		q.wantPush(fmt.Sprintf("duplicate 0@9, new %d@%d", other, 11*(1-other)), fmt.Sprint(other, "/x"), fmt.Sprint(other, "/y"))
		q.exec(`DELETE FROM log_txns WHERE partition_id = $1 AND end_offset < 8`, q.partition(0).ID)
		equal(t, "aborted transactions", q.number(`SELECT count(*) FROM aborted_ids`), "0")
	})
}

func TestFencingReleasesTheIDsOfTheOldProducer(t *testing.T) {
	eachScope(t, func(q topic, other int32, v2 bool) {
		q.producer("p", v2).sendIDs(nil, 0, "x")
		q.producer("p", v2).sendIDs(nil, other, "x").end(commit)
		equal(q.t, "messages", q.stored(), "x")
	})
}

func TestFirstBatchOfOnlyDuplicatesExposesNoLaterRecord(t *testing.T) {
	eachScope(t, func(q topic, _ int32, v2 bool) {
		q.wantPush("new 0@0", "0/x")
		p := q.producer("p", v2).sendIDs(nil, 0, "x").sendIDs(nil, 0, "y")
		q.wantVisible("[x]")
		p.end(abort)
		q.wantVisible("[x]")
		p.sendIDs(nil, 0, "x").end(commit)
		p.sendIDs(nil, 0, "y").end(commit)
		q.wantVisible("[x y]")
	})
}

func TestYoungerTransactionLosesADeadlock(t *testing.T) {
	eachScope(t, func(q topic, other int32, v2 bool) {
		old, middle, young := q.producer("old", v2), q.producer("middle", v2), q.producer("young", v2)
		old.sendIDs(nil, 0, "x")
		middle.sendIDs(nil, 0, "y")
		young.sendIDs(nil, 0, "z").sendIDs(queentype.ErrIDHeld, other, "x")
		middle.sendIDs(queentype.ErrIDHeld, other, "z")
		old.sendIDs(queentype.ErrIDHeld, other, "y")
		middle.sendIDs(queentype.ErrIDHeld, other, "z")
		young.sendIDs(queentype.ErrIDDeadlock, other, "x").end(abort)
		// The loser must not take its id again before the winner's next attempt.
		young.sendIDs(queentype.ErrIDHeld, 0, "z")
		middle.sendIDs(nil, other, "z").end(commit)
		old.sendIDs(nil, other, "y").end(commit)
		young.sendIDs(nil, 0, "z").sendIDs(nil, other, "x").end(commit)
		equal(q.t, "messages", q.stored(), "x y z")
	})
}

func TestLoserOfADeadlockCanLearnOfItAtItsCommit(t *testing.T) {
	eachScope(t, func(q topic, other int32, v2 bool) {
		bystander := q.producer("bystander", v2).sendIDs(nil, 1, "z")
		old, young := q.producer("old", v2), q.producer("young", v2)
		old.deadlockAtCommit, young.deadlockAtCommit = true, true
		old.sendIDs(nil, 0, "x")
		young.sendIDs(nil, 0, "y").sendIDs(queentype.ErrIDHeld, 1, "z")
		old.sendIDs(queentype.ErrIDHeld, other, "y")
		young.sendIDs(nil, 0, "a", "x", "b").sendIDs(nil, 1, "z").sendIDs(nil, 1, "c") // it no longer waits anywhere
		old.sendIDs(queentype.ErrIDHeld, other, "y")
		for range 2 {
			wantErr(q.t, young.tryEnd(commit), queentype.ErrIDDeadlock)
		}
		young.end(abort)
		young.sendIDs(queentype.ErrIDHeld, 1, "z")
		old.sendIDs(nil, 0, "y").end(commit)
		bystander.end(abort)
		young.sendIDs(nil, 1, "z", "c").sendIDs(nil, 0, "y", "a", "x", "b").end(commit)
		equal(q.t, "messages", q.stored(), "x y a b z c")
	})
}

func TestHeldBatchDelaysOnlyItsProducer(t *testing.T) {
	t.Parallel()
	q := newTopic(t, openTopic(t), headerIDs, queueWide)
	stuck, p := q.producer("stuck", true).sendIDs(nil, 1, "x"), q.producer("p", false)
	batches := func() []queentype.AppendItem {
		return []queentype.AppendItem{p.idItem(0, 0, "a", "x"), p.idItem(0, 2, "b")}
	}
	errs := q.together(append(batches(), queentype.AppendItem{Partition: q.at(0), Batch: idBatch(t, nil, "other")})...)
	wantErr(t, errs[0], queentype.ErrIDHeld)
	wantErr(t, errs[1], queentype.ErrIDHeld)
	wantErr(t, errs[2], nil)
	wantErr(t, q.append(batches()[1]), queentype.ErrIDHeld)
	stuck.end(abort)
	wantErr(t, errors.Join(q.together(batches()...)...), nil)
	p.end(commit)
	equal(t, "messages", q.committed(), "[other a x b] []")
}

func TestBatchBehindAHeldOneWaitsWhileEarlierOnesAreStored(t *testing.T) {
	t.Parallel()
	q := newTopic(t, openTopic(t), headerIDs, queueWide)
	first, p := q.producer("first", true).sendIDs(nil, 1, "x"), q.producer("p", false)
	q.producer("second", true).sendIDs(nil, 1, "y")
	ids := []string{"a", "x", "y", "b"}
	// sendFrom sends a batch for each remaining id. Only the first can be stored.
	sendFrom := func(from int) {
		var items []queentype.AppendItem
		for i := from; i < len(ids); i++ {
			items = append(items, p.idItem(0, int32(i), ids[i]))
		}
		errs := q.together(items...)
		wantErr(t, errs[0], nil)
		for _, err := range errs[1:] {
			wantErr(t, err, queentype.ErrIDHeld)
		}
	}
	sendFrom(0)
	first.end(abort)
	sendFrom(1)
}

func TestBatchesBehindADeadlockGetItsError(t *testing.T) {
	t.Parallel()
	q := newTopic(t, openTopic(t), headerIDs, queueWide)
	old, young := q.producer("old", false), q.producer("young", false)
	old.sendIDs(nil, 0, "x")
	young.sendIDs(nil, 0, "y")
	old.sendIDs(queentype.ErrIDHeld, 0, "y")
	for _, err := range q.together(young.idItem(1, 0, "x"), young.idItem(1, 1, "a")) {
		wantErr(t, err, queentype.ErrIDDeadlock)
	}
}

func TestEveryBrokerKnowsTheLoserOfADeadlock(t *testing.T) {
	t.Parallel()
	db := enginetest.OpenNamed(t)
	here, elsewhere := enginetest.Open(t, db), enginetest.Open(t, storetest.Open(t, db))
	q := newTopic(t, here, headerIDs, queueWide)
	q.producer("bystander", false).sendIDs(nil, 0, "z")
	old, young := q.producer("old", false), q.producer("young", false)
	old.sendIDs(nil, 0, "x")
	young.sendIDs(nil, 0, "y")
	old.sendIDs(queentype.ErrIDHeld, 0, "y")
	// This refusal precedes the deadlock, but is reported after it.
	early := elsewhere.Append(t.Context(), []queentype.AppendItem{young.idItem(1, 0, "z")})[0]
	<-early.Done()
	young.sendIDs(queentype.ErrIDDeadlock, 0, "x")
	wantErr(t, enginetest.ErrorOf(early.Result(t.Context())), queentype.ErrIDDeadlock)
	young.e = elsewhere
	young.sendIDs(queentype.ErrIDDeadlock, 1, "z")
	old.sendIDs(queentype.ErrIDHeld, 0, "y")
	young.end(abort)
	young.sendIDs(queentype.ErrIDHeld, 1, "z")
	old.sendIDs(nil, 0, "y").end(commit)
}

func TestHeldIDKeepsTheOrderOfNativeWrites(t *testing.T) {
	t.Parallel()
	// With the small segments, each message of the push has one of its own.
	for _, segmentBytes := range []int{0, 1 << 10} {
		t.Run(fmt.Sprint(segmentBytes), func(t *testing.T) {
			t.Parallel()
			q := newTopic(t, openTopic(t, func(c *queen.Config) { c.SegmentBytesMax = segmentBytes }), headerIDs, queueWide)
			stuck := q.producer("stuck", true).sendIDs(nil, 1, "x")
			msgs := q.messages("0/a", "0/x", "0/b", "0/c", "1/d")
			for i := range msgs {
				msgs[i].Value = make([]byte, 600)
			}
			equal(t, "the push", pushedText(q.e.Push(t.Context(), msgs)), "new 0@0, held, held, held, new 1@1")
			stuck.end(abort)
			equal(t, "its retry", pushedText(q.e.Push(t.Context(), msgs)), "duplicate 0@0, new 0@1, new 0@2, new 0@3, duplicate 1@1")
		})
	}
}

func TestSQLAndTimersWaitForATransaction(t *testing.T) {
	t.Parallel()
	e := openTopic(t)
	e.StartTasks("timers", "outbox")
	for _, write := range []func(topic, ...string){topic.pushFromSQL, topic.schedule} {
		for end, want := range map[bool]string{commit: "a b x", abort: "a x b"} {
			q := newTopic(t, e, headerIDs, queueWide)
			stuck := q.producer("stuck", true).sendIDs(nil, 1, "x")
			write(q, "0/a", "0/x", "0/b")
			values := func() string { return strings.ReplaceAll(q.stored(), `"`, "") }
			poll.Until(t, "the message before the held one is stored", func() bool { return values() != "" })
			equal(t, "messages while the transaction is open", values(), "a")
			stuck.end(end)
			poll.Until(t, "the messages are "+want, func() bool { return values() == want })
		}
	}
}

func TestPushAndHTTPTransactionWaitForAShortTransaction(t *testing.T) {
	t.Parallel()
	registry := prometheus.NewRegistry()
	e := openTopic(t, func(c *queen.Config) { c.Registry = registry })
	attempts := func() float64 { return gathered(t, registry)["queen_dedup_held_total"] }
	for _, write := range []func(topic) ([]queentype.Pushed, error){
		func(q topic) ([]queentype.Pushed, error) { return e.Push(t.Context(), q.messages("0/x")), nil },
		func(q topic) ([]queentype.Pushed, error) {
			tx, err := e.Transact(t.Context(), queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(q.messages("0/x")...)}})
			return tx.Pushed, err
		},
	} {
		// On a slow machine, the wait may end before the commit.
		poll.Until(t, "a write waits for the commit", func() bool {
			q := newTopic(t, e, headerIDs)
			p, before, result := q.producer("p", true).sendIDs(nil, 0, "x"), attempts(), make(chan string, 1)
			go func() {
				pushed, err := write(q)
				result <- fmt.Sprint(pushedText(pushed), " ", err)
			}()
			poll.Until(t, "the write is held", func() bool { return attempts() > before })
			p.end(commit)
			return <-result == "duplicate 0@0 <nil>"
		})
	}
}

func TestRecordsThatAResendCouldStoreAgainAreCounted(t *testing.T) {
	t.Parallel()
	registry := prometheus.NewRegistry()
	e := openTopic(t, func(c *queen.Config) { c.Registry = registry })
	id := func(text string) []kmsg.Header { return []kmsg.Header{{Key: "id", Value: []byte(text)}} }
	for _, q := range []topic{newTopic(t, e, headerIDs), newTopic(t, e, headerIDs, queueWide), newTopic(t, e)} {
		enginetest.AppendBatch(t, e, q.at(0), recordsBatch(t, kmsg.Record{Headers: id("a")}, kmsg.Record{OffsetDelta: 1, Key: []byte("k"), Headers: id("b")}, kmsg.Record{OffsetDelta: 2}))
		q.wantPush("new 1@0, new 1@1", "1/", "1/c")
	}
	equal(t, "without an id and without a key", []float64{gathered(t, registry)["queen_dedup_unprotected_total no_id"], gathered(t, registry)["queen_dedup_unprotected_total no_key"]}, "[4 1]")
}

func TestLateAttemptCannotRepeatAMessageBesideAReleasedID(t *testing.T) {
	t.Parallel()
	proxy, db := enginetest.OpenThroughProxy(t)
	q := newTopic(t, enginetest.Open(t, db), headerIDs)
	p := q.producer("p", true).sendIDs(nil, 0, "held-id")
	deliver := proxy.Delay(t, "without an id")
	errs := q.together(q.plain("without an id"), queentype.AppendItem{Partition: q.at(0), Batch: idBatch(t, nil, "held-id")})
	wantErr(t, errs[0], queentype.ErrOutcomeUnknown)
	p.end(abort)
	deliver()
	equal(t, "messages", q.stored(), "without an id held-id")
}
