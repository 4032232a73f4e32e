package store_test

import (
	"github.com/google/uuid"

	"queenmq/store"
)

// logCases has the statements of reads and appends, with their fast paths.
func (f *planFixture) logCases() []planCase {
	t, w, pool, queue, p, first, next := f.t, f.watch, f.pool, f.queue, f.p, f.p[0], f.next
	return []planCase{
		{"segment_read", func() error {
			return w.query("segment_read", store.Args{
				{"partitions", []int64{first, p[1]}}, {"offsets", []int64{5, 5}}, {"sizes", []int64{30, 1 << 20}}, {"bytes_max", 1 << 20}, {"committed", true},
			})
		}},
		{"mark_list", func() error { return w.query("mark_list", store.Args{{"partitions", p}}) }},
		{"segment_headers", func() error {
			return w.query("segment_headers", store.Args{
				{"partition", first}, {"from", 5}, {"bytes_max", 100}, {"rows_max", 10},
			})
		}},
		{"segment_gapless", func() error {
			return w.query("segment_gapless", store.Args{
				{"partitions", []int64{first, p[1]}}, {"from", []int64{5, 5}}, {"to", []int64{30, 1 << 20}}, {"limit", 10},
			})
		}},
		{"epoch_end", func() error { return w.query("epoch_end", store.Args{{"partition", first}, {"epoch", 1}}) }},
		{"partition_list", func() error {
			return w.query("partition_list", store.Args{{"queue", queue}, {"from", 100}, {"below", 200}})
		}},
		{"cursor_find", func() error { return w.query("cursor_find", store.Args{{"group", "g1"}, {"partitions", p[:10]}}) }},
		{"cursor_list", func() error { return w.query("cursor_list", store.Args{{"group", "g1"}, {"limit", nil}}) }},
		{"cursor_list_limited", func() error { return w.query("cursor_list", store.Args{{"group", "g1"}, {"limit", 10_000}}) }},
		{"partition_page", func() error {
			return w.query("partition_page", store.Args{{"queue", queue}, {"from", 5}, {"limit", 10}})
		}},
		{"segments_at_time", func() error {
			return w.query("segments_at_time", store.Args{
				{"partitions", p[:3]}, {"times", []int64{0, 1, 2}}, {"bytes_max", 1000},
			})
		}},
		{"logs_purge", func() error {
			return w.query("logs_purge", store.Args{{"partitions", p[:3]}, {"before", []int64{0, 0, 0}}})
		}},
		{"cursor_commit", func() error {
			return w.query("cursor_commit", store.Args{
				{"group", "g1"},
				{"slot", 5},
				{"slot_epoch", 1},
				{"slot_serial", 1},
				{"partition", p[:2]},
				{"offset", []int64{1, 1}},
				{"epoch", []int32{1, 1}},
				{"metadata", [][]byte{{}, {}}},
				{"kafka", true},
				{"reset", nil},
				{"commit_set", 1},
				{"settled_from", 1},
			})
		}},
		{"append", func() error {
			sql, args := store.AppendCall(explainedAppend(first, next), true)
			return w.exec(sql, args...)
		}},
		{"append_short", func() error {
			s := explainedAppend(first, next)[0]
			s.Verified, s.Hashes, s.UIDs, s.Suspects = s.Known-2, s.Hashes[:2], nil, nil
			s.Parts, s.Header, s.Data, s.IDLo = s.Parts[:1], s.Header[:32], s.Data[:4], 10
			sql, args := store.AppendCall([]store.Segment{s}, true)
			return w.exec(sql, args...)
		}},
		{"append_fast", func() error {
			exec(t, pool, `INSERT INTO transactional_ids (id, producer_id, timeout_ms) VALUES ('fast', 1001, 1000)`)
			s := explainedAppend(p[4], 0)[0]
			s.Parts[0].Producer, s.Parts[0].TransactionalID = 1001, "fast"
			return w.exec(store.StatementText("append_fast"), store.FastAppendArgs([]store.Segment{s}, false)...)
		}},
		{"append_one", func() error {
			exec(t, pool, `INSERT INTO log_txns VALUES ($1, 199, 199, now(), 0, 0, 0, '{}')`, p[5])
			exec(t, pool, `INSERT INTO producers VALUES ($1, 1, 199, 0, '{0}', '{0}', '{0}', now())`, p[5])
			s := explainedAppend(p[5], 210)[0]
			s.UIDs[0].Hi = -1
			return w.exec(store.StatementText("append_one"), store.FastAppendArgs([]store.Segment{s}, true)...)
		}},
		{"deliver_fast", func() error {
			return w.query("deliver_fast", store.Args{
				{"call", uuid.New()},
				{"ack_group", []string{"g1"}},
				{"ack_partition", p[6:7]},
				{"ack_lease", []uuid.UUID{{1}}},
				{"first", []int64{0}},
				{"last", []int64{0}},
				{"group", []string{"g1"}},
				{"partition", p[6:7]},
				{"lease", []uuid.UUID{uuid.New()}},
				{"lease_ms", []int64{0}},
				{"batch", []int32{5}},
				{"bytes", []int64{1 << 20}},
				{"held_base", []int64{-1}},
				{"held_end", []int64{-1}},
				{"held_size", []int32{0}},
				{"rated", []int32(nil)},
				{"new", []int32{1}},
			})
		}},
		{"cursors_commit_fast", func() error {
			return w.query("cursors_commit_fast", store.Args{
				{"group", []string{"g2"}},
				{"slot", []int32{5}},
				{"slot_epoch", []int64{1}},
				{"slot_serial", []int64{1}},
				{"commit_set", []int64{1}},
				{"settled_from", []int64{1}},
				{"commit", []int32{1}},
				{"partition", p[6:7]},
				{"offset", []int64{0}},
				{"epoch", []int32{-1}},
				{"metadata", [][]byte{{}}},
			})
		}},
		{"share_fast", f.firstLease},
	}
}
