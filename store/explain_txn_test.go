package store_test

import (
	"errors"

	"github.com/google/uuid"

	"queenmq/store"
)

// txnCases has the statements of Kafka transactions.
func (f *planFixture) txnCases() []planCase {
	t, w, pool, p := f.t, f.watch, f.pool, f.p
	return []planCase{
		{"txn_ends", func() error {
			exec(t, pool, `UPDATE transactional_ids SET groups = '{g1}' WHERE id = 'fast';
				INSERT INTO transactional_ids (id, producer_id, timeout_ms, groups) VALUES ('other', 1002, 1000, '{g1}')`)
			return errors.Join(w.query("txns_add", store.Args{
				{"ids", [][]byte{[]byte("fast")}},
				{"producers", []int64{1001}},
				{"epochs", []int32{0}},
				{"partitions", p[4:5]},
				{"partitions_at", []int32{0, 1}},
				{"limit", 100},
			}),
				w.query("txn_ends", store.TxnEndArgs([]store.TxnEnd{firstAbort("fast", 1001), firstAbort("other", 1002)}, 1)))
		}},
		{"txn_add", func() error {
			exec(t, pool, `INSERT INTO transactional_ids (id, producer_id, timeout_ms) VALUES ('t', 1000, 1000)`)
			return errors.Join(w.query("txn_add", store.Args{
				{"id", []byte("t")},
				{"producer", 1000},
				{"epoch", 0},
				{"serial", nil},
				{"partitions", p[2:3]},
				{"group", nil},
				{"limit", 100},
				{"durable", true},
			}),
				w.query("txn_add", store.Args{
					{"id", []byte("t")},
					{"producer", 1000},
					{"epoch", 0},
					{"serial", nil},
					{"partitions", p[3:4]},
					{"group", nil},
					{"limit", 100},
					{"durable", true},
				}))
		}},
		{"txn_append", func() error {
			s := explainedAppend(p[2], 0)[0]
			s.Hashes, s.UIDs, s.Suspects = nil, nil, nil
			s.Parts[0].Producer, s.Parts[0].TransactionalID = 1000, "t"
			sql, args := store.AppendCall([]store.Segment{s}, true)
			return w.exec(sql, args...)
		}},
		{"txn_offsets", func() error {
			return w.query("txn_offsets", store.Args{
				{"id", []byte("t")},
				{"producer", 1000},
				{"epoch", 0},
				{"serial", nil},
				{"limit", 100},
				{"group", "g1"},
				{"slot", 5},
				{"slot_epoch", 1},
				{"slot_serial", 1},
				{"partition", p[:1]},
				{"offset", []int64{1}},
				{"leader_epoch", []int32{1}},
				{"metadata", [][]byte{{}}},
			})
		}},
		{"txn_find", func() error { return w.query("txn_find", store.Args{{"id", []byte("t")}}) }},
		{"txn_pending", func() error { return w.query("txn_pending", store.Args{{"group", "g1"}}) }},
		{"txn_end", func() error {
			return w.query("txn_end", store.TxnEndArgs([]store.TxnEnd{firstAbort("t", 1000)}, 1))
		}},
	}
}

// firstAbort aborts the first transaction of an id.
func firstAbort(id string, producer int64) store.TxnEnd {
	was := store.TxnRow{ID: id, Producer: store.ProducerEpoch{ID: producer}, Serial: 1, State: store.TxnOngoing}
	next := was
	next.State = store.TxnCompleteAbort
	return store.TxnEnd{Call: uuid.New(), Was: was, Next: next, Marker: store.MarkerSegment{IDHi: 1, Header: []byte{2}, Data: []byte("marker")}}
}
