//go:build long

package write_test

import (
	"strings"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// writes returns the error of each kind of write to partition 0 of a topic.
func (m mirrored) writes(topic string) map[string]error {
	ctx, at := m.T.Context(), enginetest.At(topic, 0)
	msg := enginetest.Msg(topic, "0", "", "1")
	errs := map[string]error{
		"append": enginetest.ErrorOf(m.Append(ctx, []queentype.AppendItem{{Partition: at, Batch: enginetest.KafkaBatch(m.T, 1)}})[0].Result(ctx)),
	}
	errs["push"] = m.Push(ctx, []queentype.Message{msg})[0].Err
	_, errs["transaction"] = m.Transact(ctx, queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(msg)}})
	return errs
}

func TestOtherWritesAreRefusedUntilThePromotion(t *testing.T) {
	t.Parallel()
	m := openMirror(t)
	other, ctx, at := m.second(), t.Context(), enginetest.At("t", 0)
	m.store(item(0, 1, m.batch(0, 0)))
	errs := other.writes("t")
	errs["delete records"] = other.Truncate(ctx, []queentype.Truncation{{Partition: at, Before: 1}})[0].Err
	_, errs["add partitions"] = other.AddPartitions(ctx, "t", 2, false)
	producer := queentype.TxnProducer{TransactionalID: "x", Producer: queentype.ProducerID{ID: -1, Epoch: -1}}
	var err error
	producer.Producer, err = other.InitTxnProducer(ctx, producer, time.Minute)
	m.Must(err)
	_, added, err := other.AddTxnPartitions(ctx, producer, []queentype.PartitionRef{at})
	m.Must(err)
	errs["add to a transaction"] = added[0]
	for kind, err := range errs {
		m.is(err, queentype.ErrMirrored)
		if !strings.Contains(err.Error(), "queen mirror promote") {
			t.Errorf("%s: %v", kind, err)
		}
	}
	m.Want(m.log(), store.MirrorPartition{End: 1, SourceEpoch: -1})

	m.is(m.PromoteMirror(ctx, "t", store.Promotion{Ends: []int64{2}}), queentype.ErrMirrorConflict)
	m.is(m.PromoteMirror(ctx, "t", store.Promotion{Ends: []int64{1, 0}}), queentype.ErrMirrorConflict)
	m.Must(m.PromoteMirror(ctx, "t", store.Promotion{Ends: []int64{1}}))
	for _, err := range other.writes("t") { // its cache still says that the topic is mirrored
		m.Must(err)
	}
	m.Must(m.PromoteMirror(ctx, "t", store.Promotion{Ends: []int64{1}}), m.begin("t"))
	m.Want(m.send(item(4, 5)).Status, store.ImportPromoted)
	m.Want([]any{m.log().End, enginetest.LookUpQueue(t, m.Broker, "t").Queue.Mirrored}, []any{1, false})
}

func TestSQLRefusesTheWritesOfAStaleBroker(t *testing.T) {
	t.Parallel()
	m := openMirror(t)
	stale := m.second()
	for _, kind := range []string{"append", "push", "transaction", "purge", "marker"} {
		enginetest.CreateTopic(t, m.Broker, kind, 1)
		enginetest.LookUpQueue(t, stale.Broker, kind)
		m.Must(m.begin(kind))
		it := item(0, 1, m.batch(0, 0))
		it.Partition.Queue.Name = kind
		m.store(it)
	}
	ctx := t.Context()
	m.is(enginetest.ErrorOf(stale.Append(ctx, []queentype.AppendItem{{Partition: enginetest.At("append", 0), Batch: enginetest.KafkaBatch(t, 1)}})[0].Result(ctx)), queentype.ErrMirrored)
	m.is(stale.Push(ctx, []queentype.Message{enginetest.Msg("push", "0", "", "1")})[0].Err, queentype.ErrMirrored)
	_, err := stale.Transact(ctx, queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(enginetest.Msg("transaction", "0", "", "1"))}})
	m.is(err, queentype.ErrMirrored)
	m.is(stale.Truncate(ctx, []queentype.Truncation{{Partition: enginetest.At("purge", 0), Before: queentype.ToLogEnd}})[0].Err, queentype.ErrMirrored)
	m.Want(m.Rows(), "0 0 0 0 0")

	// Only the marker of an empty transaction gets through. It takes an offset, so the copy must stop.
	producer := queentype.TxnProducer{TransactionalID: "x", Producer: queentype.ProducerID{ID: -1, Epoch: -1}}
	producer.Producer, err = stale.InitTxnProducer(ctx, producer, time.Minute)
	m.Must(err)
	_, _, err = stale.AddTxnPartitions(ctx, producer, []queentype.PartitionRef{enginetest.At("marker", 0)})
	m.Must(err, enginetest.ErrorOf(stale.EndTxn(ctx, queentype.TxnEnd{TxnProducer: producer})))
	it := item(2, 3, m.batch(0, 2))
	it.Partition.Queue.Name = "marker"
	m.is(m.send(it).Err, queentype.ErrMirrorConflict)

	// If the source has exactly one more record, the ends are equal and no import notices the marker.
	m.is(m.PromoteMirror(ctx, "marker", store.Promotion{Ends: []int64{2}}), queentype.ErrMirrorConflict)
	m.Must(m.PromoteMirror(ctx, "marker", store.Promotion{})) // as it is, without the source
}

func TestOutboxRowsAndTimersWaitForThePromotion(t *testing.T) {
	t.Parallel()
	m := openMirror(t)
	m.StartTasks("timers", "outbox", "catalog")
	m.store(item(0, 1, m.batch(0, 0)))
	m.Exec(`SELECT push('t', '1'), push('other', '1')`)
	enginetest.Schedule(t, m.Broker, queentype.TimerOp{Queue: "t", Key: "k", Payload: []byte("1")})
	enginetest.UntilStored(t, m.Broker, "other", "Default", 1)
	ctx, cancel := enginetest.ContextWithTimeout()
	defer cancel()
	for why := ""; !strings.Contains(why, "queen mirror promote"); {
		timer, _, err := m.Timer(ctx, "t", "k")
		m.Must(err)
		why = timer.LastError
	}
	m.Want([]any{m.log().End, m.Count("outbox_pending"), m.Count("outbox_rejected")}, []any{1, 1, 0})
	m.promote()
	enginetest.UntilStored(t, m.Broker, "t", "0", 3)
}

func TestAPromotionDoesNotDeleteUnreadRecords(t *testing.T) {
	t.Parallel()
	m := openMirror(t)
	m.store(item(0, 10, m.batch(9*time.Hour, 0, 1), m.batch(6*time.Hour, 2, 3), m.batch(0, 4, 5, 6, 7, 8)))
	refused := func(why string) {
		t.Helper()
		err := m.PromoteMirror(t.Context(), "t", store.Promotion{})
		m.is(err, queentype.ErrMirrorConflict)
		if !strings.Contains(err.Error(), why) {
			t.Fatal(err)
		}
	}
	m.configure(queentype.OptionsPatch{RetentionMs: new((5 * time.Hour).Milliseconds())})
	m.copy("g", 3, "")
	refused(`group "g" has yet to read offset 3 of partition 0`)
	m.copy("g", 4, "")
	m.copyAs("share", true, 1, "")
	refused(`group "share" has yet to read offset 1`)
	m.configure(queentype.OptionsPatch{RetentionMs: new(int64(-1)), RetentionBytes: new(int64(1))})
	refused(`group "share" has yet to read offset 1`)
	m.copyAs("share", true, 4, "")
	m.Must(m.PromoteMirror(t.Context(), "t", store.Promotion{}), m.Retention.RetainOnce(t.Context()))
	m.Want(m.offsets(), []int64{4, 5, 6, 7, 8})
}

func TestTheLastRecordCountsAsUnreadAndMarkersDoNot(t *testing.T) {
	t.Parallel()
	m := openMirror(t)
	m.configure(queentype.OptionsPatch{RetentionMs: new(time.Hour.Milliseconds())})
	m.store(item(0, 2, m.batch(9*time.Hour, 0, 1)))
	m.copy("g", 1, "")
	m.is(m.PromoteMirror(t.Context(), "t", store.Promotion{}), queentype.ErrMirrorConflict)

	// One marker follows a record in its row, and one has a row of its own.
	m.store(item(2, 9, m.batch(9*time.Hour, 2)))
	m.store(item(9, 12))
	m.copy("g", 2, "")
	m.is(m.PromoteMirror(t.Context(), "t", store.Promotion{}), queentype.ErrMirrorConflict)
	m.copy("g", 3, "")
	m.Must(m.PromoteMirror(t.Context(), "t", store.Promotion{}))
}

func TestConflictsChangeNothing(t *testing.T) {
	t.Parallel()
	m := openMirror(t)
	ctx := t.Context()
	enginetest.PushOne(t, m.Broker, "http", "a")
	enginetest.CreateTopic(t, m.Broker, "wide", 2)
	for _, name := range []string{"written", "emptied", "pending"} {
		enginetest.CreateTopic(t, m.Broker, name, 1)
	}
	enginetest.AppendBatch(t, m.Broker, enginetest.At("written", 0), enginetest.KafkaBatch(t, 1))
	enginetest.AppendBatch(t, m.Broker, enginetest.At("emptied", 0), enginetest.KafkaBatch(t, 1))
	m.Must(m.Truncate(ctx, []queentype.Truncation{{Partition: enginetest.At("emptied", 0), Before: 1}})[0].Err, m.Retention.RetainOnce(ctx))
	producer := queentype.TxnProducer{TransactionalID: "x", Producer: queentype.ProducerID{ID: -1, Epoch: -1}}
	var err error
	producer.Producer, err = m.InitTxnProducer(ctx, producer, time.Minute)
	m.Must(err)
	_, _, err = m.AddTxnPartitions(ctx, producer, []queentype.PartitionRef{enginetest.At("pending", 0)})
	m.Must(err)
	for _, c := range []struct {
		topic  string
		source store.MirrorSource
		why    string
	}{
		{"http", source, "HTTP queue"},
		{"wide", source, "more partitions"},
		{"written", source, "other data"},
		{"emptied", source, "other data"},
		{"pending", source, "other data"},
		{"t", store.MirrorSource{ClusterID: "other", TopicID: "topic"}, `in cluster "other"`},
		{"t", store.MirrorSource{ClusterID: "cluster", TopicID: "new"}, `topic id "new"`},
	} {
		spec := queentype.MirrorSpec{Topic: c.topic, Source: c.source, Partitions: 1}
		for _, err := range []error{m.CheckMirror(ctx, spec), m.BeginMirror(ctx, spec)} {
			m.is(err, queentype.ErrMirrorConflict)
			if !strings.Contains(err.Error(), c.why) {
				t.Errorf("%s: %v", c.topic, err)
			}
		}
	}
	m.Want([]int{m.Count("queues WHERE mirrored"), m.Count("mirrors WHERE source_topic = 'topic'")}, []int{1, 1})
	m.is(m.PromoteMirror(ctx, "wide", store.Promotion{}), queentype.ErrUnknownQueue)
}

func TestAMirrorGrowsAndCanBeDeleted(t *testing.T) {
	t.Parallel()
	m := openMirror(t)
	stale, ctx := m.second(), t.Context()
	stale.store(item(0, 1, m.batch(0, 0)))
	m.Must(m.BeginMirror(ctx, queentype.MirrorSpec{Topic: "t", Source: source, Partitions: 3}))
	added := item(0, 1, m.batch(0, 0))
	added.Partition.Number, added.SourceEpoch = 2, 1
	stale.store(added)
	m.copy("g", 1, "")

	m.Must(enginetest.ErrorOf(m.DeleteQueue(ctx, queentype.QueueRef{Name: "t"})))
	m.Want(m.send(item(1, 2)).Status, store.ImportUnknown)
	m.Must(m.Retention.RetainOnce(ctx))
	m.Want(m.Count("mirrors")+m.Count("mirror_partitions")+m.Count("mirror_offsets")+m.Count("mirror_groups"), 0)

	// A broker that still has the old topic must not report the new one as deleted.
	enginetest.CreateTopic(t, m.Broker, "t", 1)
	m.Must(m.begin("t"))
	m.is(enginetest.ErrorOf(stale.Import(ctx, []queentype.ImportItem{item(0, 1)})), queentype.ErrUnavailable)
	stale.store(item(0, 1))
}
