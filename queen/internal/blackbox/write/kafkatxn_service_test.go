//go:build long

package write_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestTakeoverFencesTheOldProducer(t *testing.T) {
	t.Parallel()
	e := openTopic(t)
	for _, v2 := range []bool{false, true} {
		q := newTopic(t, e)
		zombie := q.producer("p", v2).send(0, "old")
		p := q.producer("p", v2)
		for _, err := range []error{zombie.init(), zombie.add(0), q.append(zombie.item(0, "x")), q.append(zombie.item(1, "x")), zombie.sendOffset(q.at(0), 1), zombie.tryEnd(commit)} {
			wantErr(t, err, queentype.ErrProducerFenced)
		}
		retry := *p
		wantErr(t, errors.Join(p.init(), retry.init()), nil)
		equal(t, "epochs after a retried bump", []int16{p.Producer.Epoch, retry.Producer.Epoch}, "[2 2]")
		p.send(0, "new").end(commit)
		q.wantVisible("[new]")
	}
}

func TestEpochOverflowAllocatesANewProducerID(t *testing.T) {
	t.Parallel()
	q := newTopic(t, openTopic(t))
	p := q.producer("p", true)
	q.exec(`UPDATE transactional_ids SET epoch = 32766`)
	p.Producer.Epoch = 32766
	retry := *p.send(0, "a")
	p.end(abort)
	marker, err := record.ParseHeader(q.read(0, 1, 0).Batches[0])
	if err != nil || marker.ProducerID != retry.Producer.ID || marker.ProducerEpoch != 32767 || p.Producer.ID == retry.Producer.ID || p.Producer.Epoch != 0 {
		t.Fatalf("producer %v became %v with marker %+v, %v", retry.Producer, p.Producer, marker, err)
	}
	retry.end(abort)
	retry.send(0, "b").end(commit)
	q.wantVisible("[b]")
}

func TestInvalidRequestsAreRefused(t *testing.T) {
	t.Parallel()
	e := openTopic(t)
	q := newTopic(t, e)
	p := q.producer("\x00\xff", false)
	for _, timeout := range []time.Duration{0, 16 * time.Minute} {
		wantErr(t, enginetest.ErrorOf(e.InitTxnProducer(t.Context(), p.TxnProducer, timeout)), queentype.ErrInvalidTxnTimeout)
	}
	other := *p
	other.Producer.ID++
	wantErr(t, q.append(other.item(0, "x")), queentype.ErrProducerIDMapping)
	for id, want := range map[string]error{
		"": queentype.ErrInvalidRequest, strings.Repeat("x", 1025): queentype.ErrInvalidRequest,
		"unknown": queentype.ErrUnknownTransactionalID, p.TransactionalID: queentype.ErrProducerIDMapping,
	} {
		other.TransactionalID = id
		wantErr(t, other.add(0), want)
		wantErr(t, other.tryEnd(commit), want)
	}
	_, errs, err := e.AddTxnPartitions(t.Context(), p.TxnProducer, []queentype.PartitionRef{q.at(0), q.at(9)})
	wantErr(t, err, nil)
	wantErr(t, errs[0], queentype.ErrNotAttempted)
	wantErr(t, errs[1], queentype.ErrUnknownPartition)

	first := p.item(0, "a")
	wantErr(t, q.append(first, q.plain("b")), queentype.ErrInvalidTxnState)
	wantErr(t, errors.Join(p.add(0), q.append(first), q.append(first)), nil)
	wantErr(t, p.sendOffset(q.at(0), 1), queentype.ErrInvalidTxnState)
	plain := queentype.AppendItem{Partition: q.at(0), Batch: enginetest.IdempotentBatch(t, p.Producer.ID, 0, 1, 1)}
	wantErr(t, q.append(plain), queentype.ErrInvalidTxnState)
	plain.TransactionalID, first.TransactionalID = first.TransactionalID, ""
	wantErr(t, q.append(plain), queentype.ErrInvalidRecord)
	wantErr(t, q.append(first), queentype.ErrInvalidRecord)

	q.exec(`INSERT INTO transaction_partitions SELECT $1, 1, -n FROM generate_series(1, 9999) n`, p.Producer.ID)
	wantErr(t, p.add(0), nil)
	wantErr(t, p.add(1), queentype.ErrInvalidRequest)
	p.end(commit)
	q.wantVisible("[b a]")

	p = q.producer("gap", true)
	p.sequences[0] = 5
	wantErr(t, q.append(p.item(0, "x")), queentype.ErrOutOfOrderSequence)
}

func TestOffsetsFollowTheirTransaction(t *testing.T) {
	t.Parallel()
	e := openTopic(t)
	for _, v2 := range []bool{false, true} {
		q := newTopic(t, e)
		p, fence := q.producer("p", v2), e.Coordinator(q.name).Fence
		wantOffset := func(offset string, want error) {
			t.Helper()
			for _, refs := range [][]queentype.PartitionRef{nil, {q.at(0)}} {
				got, err := e.FetchStableOffsets(t.Context(), q.name, refs)
				if err != nil || len(got) != 1 {
					t.Fatalf("offsets: %v, %v, want one", got, err)
				}
				wantErr(t, got[0].Err, want)
				equal(t, "offset", got[0].Offset, offset)
			}
		}
		send := func(offset int64) {
			if !v2 {
				wantErr(t, enginetest.ErrorOf(e.AddTxnGroup(t.Context(), p.TxnProducer, q.name)), nil)
			}
			wantErr(t, p.sendOffset(q.at(0), offset), nil)
			wantOffset("-1", queentype.ErrUnstableOffset)
		}
		send(1)
		send(2)
		p.end(commit)
		wantOffset("2", nil)
		send(3)
		wantErr(t, enginetest.ErrorOf(e.ExpireOffsets(t.Context(), q.name, fence, queentype.Expiry{})), nil)
		p.end(abort)
		wantOffset("2", nil)

		send(4)
		later := []queentype.Cursor{{Partition: q.at(0), Offset: 5}}
		wantErr(t, enginetest.ErrorOf(e.CommitOffsets(t.Context(), q.name, fence, later)), nil)
		fence.Epoch++
		wantErr(t, enginetest.ErrorOf(e.CommitTxnOffsets(t.Context(), p.TxnProducer, q.name, fence, later, v2)), queentype.ErrNotCoordinator)
		p.end(commit)
		wantOffset("5", nil)
	}
}

func TestTimeoutsAndForcedAborts(t *testing.T) {
	t.Parallel()
	registry := prometheus.NewRegistry()
	q := newTopic(t, openTopic(t, func(c *queen.Config) { c.Registry = registry }))
	q.e.StartTasks("transaction_timeouts")
	v1, v2 := q.producer("v1", false).send(0, "a"), q.producer("v2", true).send(0, "b")
	storetest.NewClock(t, q.e.DB).Advance(time.Hour)
	p := q.producer("live", true).send(0, "c")
	poll.Until(t, "two timeouts and one open transaction", func() bool {
		families, err := registry.Gather()
		wantErr(t, err, nil)
		values := map[string]float64{}
		for _, f := range families {
			for _, m := range f.GetMetric() {
				values[f.GetName()] += m.GetCounter().GetValue() + m.GetGauge().GetValue()
			}
		}
		return values["queen_kafka_transactions_total"] == 2 && values["queen_kafka_transactions_open"] == 1 && values["queen_kafka_transaction_oldest_seconds"] > 0
	})
	wantErr(t, v1.init(), queentype.ErrProducerFenced)
	wantErr(t, v2.tryEnd(commit), queentype.ErrProducerFenced)
	v2.end(abort)
	v2.send(0, "d").end(commit)

	info, err := q.e.DescribeTxn(t.Context(), p.TransactionalID)
	wantErr(t, err, nil)
	equal(t, "description", []any{info.State, info.Timeout, info.Partitions}, fmt.Sprintf("[Ongoing 10m0s [%v]]", q.partition(0).Ref()))
	wantErr(t, q.e.AbortTxn(t.Context(), p.Producer, q.at(1)), queentype.ErrInvalidTxnState)
	wantErr(t, q.e.AbortTxn(t.Context(), queentype.ProducerID{ID: p.Producer.ID, Epoch: 9}, q.at(0)), queentype.ErrProducerFenced)
	wantErr(t, q.e.AbortTxn(t.Context(), p.Producer, q.at(0)), nil)
	q.wantVisible("[d]")
}

func TestUnusedIDsExpire(t *testing.T) {
	t.Parallel()
	q := newTopic(t, openTopic(t, func(c *queen.Config) { c.TxnIDExpiry = time.Millisecond }))
	q.e.StartTasks("transaction_ids")
	q.exec(`INSERT INTO transactional_ids (id, producer_id, timeout_ms, started_at, state)
		SELECT n::text::bytea, n, 3600000, now(), CASE n % 2 WHEN 0 THEN 'Ongoing' ELSE 'Empty' END FROM generate_series(1, 2200) n`)
	poll.Until(t, "only open transactions to remain", func() bool {
		states := map[store.TxnState]int{}
		wantErr(t, q.e.ListTxns(t.Context(), func(i queentype.TxnInfo) bool { states[i.State]++; return true }), nil)
		return fmt.Sprint(states) == "map[Ongoing:1100]"
	})
}

func TestOutdatedBrokersCanNeitherReadTransactionsNorWrite(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	q := newTopic(t, enginetest.Open(t, db))
	p := &producer{topic: q, v2: true, TxnProducer: queentype.TxnProducer{TransactionalID: "p"}}
	wantErr(t, errors.Join(q.append(q.plain("a")), p.init()), nil)
	p.send(0, "b").end(commit)
	equal(t, "header versions", enginetest.Query[[]int](t, db, `SELECT array_agg(get_byte(header, 0) ORDER BY end_offset) FROM log_segments`), "[1 2 2]")

	for _, write := range []string{
		`UPDATE brokers SET heartbeat_at = now()`, `DELETE FROM log_segments`, `SELECT log_start_raise(id, 1) FROM log_partitions`, `UPDATE share_progress SET rejected = 0`,
	} {
		_, err := storetest.Pool(t, db).Exec(t.Context(), `SET LOCAL application_name = 'queen/old'; SET LOCAL queen.feature_level = '0'; `+storetest.SQL(write))
		if !strings.Contains(fmt.Sprint(err), "SQLSTATE 55006") {
			t.Errorf("%s by an outdated broker: %v, want SQLSTATE 55006", write, err)
		}
	}
}
