//go:build long

package write_test

import (
	"testing"

	"github.com/google/uuid"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
)

func (q topic) count(table string) int {
	return enginetest.Query[int](q.t, q.e.DB, `SELECT count(*) FROM `+table)
}

func TestRetentionStopsAtAnOpenTransaction(t *testing.T) {
	t.Parallel()
	q := newTopic(t, openTopic(t))
	p := q.producer("p", true)
	p.send(0, "old").end(abort)
	wantErr(t, q.append(q.plain("before"), p.item(0, "open")), nil)
	q.exec(`UPDATE log_segments SET created_at = '2020-01-01', max_timestamp = 0; UPDATE log_txns SET created_at = '2020-01-01'; UPDATE producers SET updated_at = '2020-01-01'`)
	wantErr(t, q.e.Retention.RetainOnce(t.Context()), nil)
	equal(t, "segments and aborts", []int{q.count("log_segments"), q.count("log_aborts")}, "[1 0]")
	producers, err := q.e.Producers(t.Context(), q.at(0))
	if err != nil || len(producers) != 1 || !producers[0].TxnOpen || producers[0].TxnStartOffset != 3 {
		t.Fatalf("producers: %+v, %v, want one with a transaction from offset 3", producers, err)
	}
	p.send(0, "more").end(commit)
	equal(t, "records", q.consume(0, 2), "[before open more]")
}

func TestDeleteRecordsKeepsAbortedRecordsHidden(t *testing.T) {
	t.Parallel()
	q := newTopic(t, openTopic(t))
	p := q.producer("p", true).send(0, "a").send(0, "b")
	truncate := func(before int64) {
		wantErr(t, q.e.Truncate(t.Context(), []queentype.Truncation{{Partition: q.at(0), Before: before}})[0].Err, nil)
	}
	truncate(1)
	wantErr(t, q.e.Retention.RetainOnce(t.Context()), nil)
	equal(t, "last stable offset", q.read(0, 1, 0).LastStable, "1")
	equal(t, "pop", q.pop("g"), "[]")
	p.end(abort)
	equal(t, "records", q.consume(0, 1), "[]")

	// The retry of a claim reads its segments even below the log start.
	claim := store.ClaimRequest{Group: "g", Partitions: []int64{q.partition(0).ID}, Most: 1, Batch: 1, MaxBytes: 1, Lease: uuid.New()}
	wantErr(t, enginetest.ErrorOf(q.e.DB.Subscribe(t.Context(), []int64{q.partition(0).Queue.ID}, "g", store.Subscription{}, "")), nil)
	for range 2 {
		given, _, err := q.e.DB.Claim(t.Context(), claim)
		wantErr(t, err, nil)
		equal(t, "aborted transactions of the claim", len(given[0].Aborted), "1")
		truncate(queentype.ToLogEnd)
	}
}

func TestCompactionRespectsTransactions(t *testing.T) {
	t.Parallel()
	q := newTopic(t, openTopic(t), func(o *queentype.QueueOptions) {
		o.CleanupCompact, o.DirtyRatioMin, o.TombstoneRetentionMs = true, 0, 0
		o.Configs = map[string]string{"segment.bytes": "14"}
	})
	p := q.producer("p", true)
	offsets := func() string {
		enginetest.CompactNow(t, q.e)
		return enginetest.Query[string](t, q.e.DB, `SELECT array_agg(end_offset ORDER BY end_offset)::text FROM log_segments`)
	}
	p.send(0, "a1").end(commit)
	p.send(0, "a2").end(commit)
	p.send(0, "a3").end(abort)
	p.send(0, "a4").send(0, "b1")
	equal(t, "offsets", offsets(), "{1,2,3,5,6,7}")
	q.wantVisible("[a2]")
	poll.Until(t, "unused markers to expire", func() bool { return offsets() == "{2,3,6,7}" })
	equal(t, "aborts", q.count("log_aborts"), "0")
	p.end(commit)
	equal(t, "offsets", offsets(), "{3,6,7,8}")
	q.wantVisible("[a4 b1]")
}

func TestTransactionOutlivesADeletedTopic(t *testing.T) {
	t.Parallel()
	e := openTopic(t)
	deleted, kept := newTopic(t, e), newTopic(t, e)
	p := deleted.producer("p", true)
	p.send(0, "a").end(abort)
	p.send(1, "b")
	p.topic = kept
	wantErr(t, p.send(0, "c").sendOffset(deleted.at(0), 1), nil)
	wantErr(t, enginetest.ErrorOf(e.DeleteQueue(t.Context(), deleted.at(0).Queue)), nil)
	p.end(commit)
	equal(t, "cursors, which the sweep may hold locked", kept.count("cursors"), "0")
	wantErr(t, e.Retention.RetainOnce(t.Context()), nil)
	for _, table := range []string{"log_aborts", "transaction_partitions", "transaction_offsets"} {
		equal(t, table, kept.count(table), "0")
	}
	kept.wantVisible("[c]")
}
