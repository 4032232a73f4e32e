package store_test

import (
	"errors"
	"flag"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/store"
	"queenmq/store/storetest"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// goldenVersion is the PostgreSQL major version of the golden plans. Other versions are only
// checked for full scans.
const goldenVersion = 15

// This test captures the executed plans of the hot statements with auto_explain, including those
// inside functions. No plan may scan a whole table, whether the tables have over 100,000 rows or
// none. A connection caches its plans, and may have made them while the tables were empty. Only the
// plans on full tables are compared with the golden files.
//
//tier:gate
func TestHotStatementsEnterTablesByKey(t *testing.T) {
	t.Parallel()
	t.Run("empty", func(t *testing.T) {
		t.Parallel()
		testPlans(t, false)
	})
	t.Run("full", func(t *testing.T) {
		t.Parallel()
		testPlans(t, true)
	})
}

func testPlans(t *testing.T, full bool) {
	db := storetest.Isolated(t)
	pool := storetest.Pool(t, db)
	p := partitions(t, db, "q", 500)
	first, queue := p[0], query[int64](t, pool, `SELECT id FROM queues`)
	exec(t, pool, `UPDATE queues SET dedup_window_seconds = 3600`)
	exec(t, pool, `UPDATE group_slots SET epoch = 1`)
	exec(t, pool, `INSERT INTO subscriptions VALUES ($1, 'new', now() - interval '1 hour')`, queue)
	if full {
		exec(t, pool, `
			WITH s AS (SELECT id, n FROM log_partitions, generate_series(0, 99) n
			           UNION ALL SELECT $1::bigint, n FROM generate_series(100, 60000) n),
			     a AS (INSERT INTO log_txns SELECT id, n, n, now(), n, n, n << 20, '{}' FROM s),
			     b AS (INSERT INTO producers SELECT id, n, 99, 0, '{0}', '{0}', '{0}', now() FROM s WHERE n < 100),
			     c AS (INSERT INTO cursors (partition_id, group_name, next_offset, kafka, committed_at)
			           SELECT id, 'g' || n, 0, true, now() FROM s WHERE n < 100)
			INSERT INTO log_segments SELECT id, n, n, now(), n, 1, 1, 10, 'header', 'data' FROM s`, first)
	}
	if full {
		exec(t, pool, `
			WITH s AS (SELECT n FROM generate_series(0, 60000) n),
			     a AS (INSERT INTO kv SELECT 'n' || n % 9, 'k' || n, '1', n + 1, now() + interval '1 hour' * (n % 3), now() FROM s)
			INSERT INTO timers SELECT 'q' || n % 9, 'k' || n, NULL, 't', 'p', n, n, now() + interval '1 second' * n, now() + interval '1 second' * n FROM s`)
	}
	if full {
		exec(t, pool, `INSERT INTO outbox_pending (xact, size, queue) SELECT n, 1, 'q' FROM generate_series(1, 10000) n`)
	}
	exec(t, pool, `VACUUM ANALYZE`)
	next := query[int64](t, pool, `SELECT COALESCE(max(end_offset) + 1, 0) FROM log_txns WHERE partition_id = $1`, first)

	w := newWatch(t, db)
	locks := &lockPlans{w, pool, queue, p}
	for _, c := range []struct {
		name string
		run  func() error
	}{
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
		{"share_fast", locks.firstLease},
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
		{"claim", func() error {
			return w.query("claim", store.Args{
				{"group", "new"},
				{"partitions", p[:2]},
				{"most", 1},
				{"batch", 5},
				{"bytes", 1 << 20},
				{"lease", uuid.New()},
				{"lease_ms", time.Hour.Milliseconds()},
				{"confirm", true},
				{"many", false},
			})
		}},
		{"share_apply", locks.shareGroup},
		{"share_due", func() error { return w.query("share_due", store.Args{{"partition", 0}, {"group", ""}, {"limit", 10}}) }},
		{"share_sweep", func() error { return w.query("share_sweep", store.Args{{"partition", first}, {"group", "s"}}) }},
		{"share_retries", locks.retries},
		{"log_purge", func() error { // with a replay to cancel
			exec(t, pool, `SELECT dead_letters_add(jsonb_build_array(jsonb_build_object(
				'queue', $1::bigint, 'partition', $2::bigint, 'group', 'u', 'offset', 2, 'failures', 0, 'reason', '')))`, queue, p[6])
			exec(t, pool, `SELECT dead_letters_replay(gen_random_uuid(), ARRAY[id], '{0}', NULL, NULL, NULL) FROM dead_letters WHERE group_name = 'u'`)
			return w.query("log_purge", store.Args{{"partition", p[6]}, {"before", 3}, {"timestamp", 1}, {"replays", 10}})
		}},
		{"dead_segments", func() error {
			return w.query("dead_segments_find", store.Args{{"partitions", p[6:7]}, {"keys", []int64{2}}, {"bytes", 1 << 20}})
		}},
		{"checkpoint_advance", func() error {
			return w.query("checkpoint_advance", store.Args{
				{"queue", queue}, {"group", "new"}, {"create", true}, {"limit", 10}, {"after_due", time.Time{}}, {"after_partition", 0},
			})
		}},
		{"unfinished_scan", func() error {
			return w.query("unfinished_scan", store.Args{
				{"queues", []int64{queue}},
				{"groups", []string{"new"}},
				{"names", []string{""}},
				{"positions", []string{""}},
				{"due_ats", []*time.Time{nil}},
				{"due_partitions", []int64{0}},
				{"scan_froms", []*int32{nil}},
				{"limit", 10},
				{"horizon", time.Second},
			})
		}},
		{"feed_read", func() error {
			return w.query("feed_read", store.Args{{"queues", []int64{queue}}, {"snapshots", []string{"1:5:3"}}, {"limit", 10}})
		}},
		{"partitions_create", func() error {
			id := query[int64](t, pool, `SELECT id FROM partitions_ensure('large', '{a}')`)
			return w.query("partitions_create", store.Args{{"queue", id}, {"names", []string{"b", "a"}}})
		}},
		{"queue_deleted", func() error { return w.query("queue_deleted", store.Args{{"version", 1}}) }},
		{"group_summary", func() error {
			return w.query("group_summary", store.Args{{"queues", []int64{queue, queue}}, {"from", []int32{0, 100}}, {"to", []int32{100, 1000}}})
		}},
		{"group_lag", func() error {
			return w.query("group_lag", store.Args{
				{"queues", []int64{queue}},
				{"from", []int32{0}},
				{"to", []int32{100}},
				{"spans", []int32{1, 1}},
				{"groups", []string{"g1", "new"}},
				{"waiting", true},
			})
		}},
		{"group_depth", func() error {
			return w.query("group_depth", store.Args{{"queue", queue}, {"from", 0}, {"to", 100}, {"groups", []string{}}})
		}},
		{"group_queues", func() error { return w.query("group_queues", store.Args{{"group", "g1"}}) }},
		{"retention_due", func() error {
			exec(t, pool, `UPDATE queues SET retention_ms = 1, retention_bytes = 1, retention_groups = '{g1,g2}', delete_completed = true`)
			return w.query("retention_check", store.Args{{"partitions", p[:10]}, {"segments", 500}, {"keep_seconds", 900}})
		}},
		{"retention_raise", func() error { return w.query("retention_raise", store.Args{{"partitions", p[:2]}, {"segments", 500}}) }},
		{"segments_purge_many", func() error {
			return w.query("segments_purge_many", store.Args{{"partitions", p[:2]}, {"segments_max", 2}})
		}},
		{"partitions_delete_idle", func() error {
			exec(t, pool, `UPDATE queues SET fixed = false, delete_idle_partitions_seconds = 900`)
			exec(t, pool, `INSERT INTO log_partitions (queue_id, number, name, start_offset, created_at) VALUES ($1, 500, 'idle', 3, '2000-01-01')`, queue)
			return w.query("partitions_delete_idle", store.Args{
				{"queue", queue}, {"partitions", query[[]int64](t, pool, `SELECT ARRAY[id] FROM log_partitions WHERE name = 'idle'`)}, {"keep_seconds", 900},
			})
		}},
		{"partitions_reuse", func() error {
			return w.query("partitions_create", store.Args{{"queue", queue}, {"names", []string{"idle"}}})
		}},
		{"group_list", func() error { return w.query("group_list", nil) }},
		{"first_partitions", func() error {
			return w.query("first_partitions", store.Args{{"queue", 0}, {"number", 0}, {"limit", 10}})
		}},
		{"share_check", func() error {
			return w.query("share_check", store.Args{{"partitions", p[:2]}, {"partition", 0}, {"group", ""}, {"limit", 10}})
		}},
		{"claim_many", func() error {
			exec(t, pool, `INSERT INTO subscriptions VALUES ($1, 'many', '-infinity')`, queue)
			return w.query("claim", store.Args{
				{"group", "many"},
				{"partitions", p[20:24]},
				{"most", 4},
				{"batch", 1000},
				{"bytes", 1 << 20},
				{"lease", uuid.New()},
				{"lease_ms", nil},
				{"confirm", true},
				{"many", true},
			})
		}},
		{"unfinished_among", func() error {
			return w.query("unfinished_among", store.Args{{"group", "many"}, {"partitions", p[20:24]}})
		}},
		{"partitions_by_last_service", func() error {
			return w.query("partitions_by_last_service", store.Args{{"group", "many"}, {"partitions", p[20:24]}})
		}},
		{"share_apply_fast", func() error {
			locks.subscribe("fast", false)
			return locks.fast("fast", p[20], nil, nil)
		}},
		{"share_apply_one", func() error {
			return w.exec(`SELECT share_apply_one($1, 'fast', 'unordered', true, gen_random_uuid(), $2, reset_id, (SELECT epoch FROM cluster), 1, 2, 1, 2, 9,
				ARRAY[member], '{0}', '{0}', ARRAY[gen_random_uuid()::text], ARRAY[gen_random_uuid()], '{0}', '{2}', '{1000}', '{t}', false, NULL)
				FROM (SELECT reset_id FROM share_progress WHERE partition_id = $2 AND group_name = 'fast' LIMIT 1) s,
				     (SELECT member FROM share_ranges WHERE partition_id = $2 AND group_name = 'fast' LIMIT 1) r`, queue, p[20])
		}},
		{"subscribe", func() error {
			return w.query("subscribe", store.Args{
				{"queues", []int64{queue}},
				{"group", "g1"},
				{"from", nil},
				{"ago_ms", 0},
				{"kind", nil},
				{"slot", nil},
				{"id", nil},
				{"selection", []string{"", "n", ""}},
			})
		}},
		{"group_seek", func() error {
			return w.query("group_seek", store.Args{
				{"group", "sought"},
				{"slot", nil},
				{"id", nil},
				{"partition", []int64{first}},
				{"offset", []int64{0}},
				{"epoch", []int32{-1}},
				{"metadata", [][]byte{{}}},
				{"queue", queue},
			})
		}},
		{"subscription_check", func() error {
			names := []string{"g1"}
			return w.query("subscription_check", store.Args{
				{"queues", []int64{queue}}, {"groups", names}, {"waiting", names}, {"names", names}, {"namespaces", names}, {"tasks", names},
			})
		}},
		{"ack", func() error {
			acks := []map[string]any{{"group": "new", "partition": first, "offsets": []int{1, 2, 3}, "outcomes": []string{"completed", "failed", "dlq"}}}
			return w.query("ack", store.Args{{"call", uuid.New()}, {"acks", acks}, {"acked_max", 10}})
		}},
		{"ordered_replay", locks.orderedReplay},
		{"ids_resolve", func() error {
			return w.query("ids_resolve", store.Args{
				{"partition", first}, {"from", 0}, {"hashes", []uuid.UUID{{1}}}, {"uid_hi", []int64{1}}, {"uid_lo", []int64{1}},
			})
		}},
		{"merge_due", func() error { return w.query("merge_due", store.Args{{"passes", 3}, {"partitions", p[:10]}}) }},
		{"merge_candidates", func() error {
			return w.query("merge_candidates", store.Args{{"partition", first}, {"from", 5}, {"below", 1000}, {"limit", 10}})
		}},
		{"object_list", func() error { return w.query("object_list", store.Args{{"after", uuid.Nil}, {"limit", 10}}) }},
		{"objects_close", func() error {
			return w.query("objects_close", store.Args{{"ids", []uuid.UUID{{1}}}, {"delay", time.Hour}})
		}},
		{"group_records_write", func() error {
			exec(t, pool, `UPDATE group_slots SET owner = $1`, uuid.UUID{1})
			return w.query("group_records_write", store.Args{
				{"owner", uuid.UUID{1}},
				{"slot", 5},
				{"slot_epoch", 1},
				{"serial", 1},
				{"base", 0},
				{"group", [][]byte{{1}, {1}}},
				{"key", []int64{1, 2}},
				{"value", [][]byte{{1}, nil}},
			})
		}},
		{"group_records_read", func() error {
			return w.query("group_records_read", store.Args{{"owner", uuid.UUID{1}}, {"slots", []int32{5}}, {"epochs", []int64{1}}})
		}},
		{"size_list", func() error { return w.query("size_list", store.Args{{"partitions", p[:2]}}) }},
		{"queue_changed", func() error { return w.query("queue_changed", store.Args{{"version", 1}}) }},
		{"producer_list", func() error {
			return w.query("producer_list", store.Args{{"partition", first}, {"seconds", 86400}, {"limit", 10}})
		}},
		{"partitions_ensure", func() error {
			return w.query("partitions_ensure", store.Args{{"queue", "made"}, {"names", []string{"b", "a", "b"}}})
		}},
		{"segment_scan", func() error {
			return w.query("segment_scan", store.Args{{"partition", first}, {"from", 5}, {"bytes_max", 100}, {"rows_max", 10}})
		}},
		{"compaction_due", func() error {
			exec(t, pool, `UPDATE queues SET cleanup_compact = true, compaction_lag_min_ms = 1`)
			return w.query("compaction_due", store.Args{{"queue", 0}, {"number", 0}, {"limit", 3}})
		}},
		{"kv_call", func() error {
			return w.query("kv_call", store.Args{
				{"call", uuid.New()},
				{"repeat", false},
				{"ops", []byte(`[{"op":"put","ns":"n1","key":"new","value":"1"},{"op":"incr","ns":"n1","key":"k1","delta":"1"},
				{"op":"delete","ns":"n2","key":"k2"},{"op":"get","ns":"n3","key":"k3"}]`)},
				{"deadline", store.DeadlineOf(t.Context())},
			})
		}},
		{"kv_read", func() error {
			return w.query("kv_read", store.Args{
				{"ns", []string{"n1"}},
				{"key", []string{"k1"}},
				{"page_ns", []string{"n1"}},
				{"page_prefix", []string{"k1"}},
				{"page_upto", []string{"k2"}},
				{"page_after", []string{""}},
				{"page_rows", []int32{5}},
				{"page_values", []bool{true}},
				{"bytes", 1 << 20},
			})
		}},
		{"kv_purge", func() error { return w.query("kv_purge", store.Args{{"after", time.Time{}}, {"rows", 5}}) }},
		{"timers_call", func() error {
			return w.query("timers_call", store.Args{
				{"call", uuid.New()},
				{"ops", []byte(`[{"op":"schedule","queue":"q1","key":"k1","txn":"","payload":"","hi":1,"lo":1,"delay":1},{"op":"cancel","queue":"q2","key":"k2"}]`)},
				{"deadline", store.DeadlineOf(t.Context())},
			})
		}},
		{"outbox_read", func() error {
			return w.query("outbox_read", store.Args{
				{"from", 5},
				{"xmax", 3},
				{"running", []int64{1}},
				{"span", nil},
				{"queues", []string{}},
				{"only", false},
				{"limit", 10},
				{"bytes", 1 << 20},
				{"headers_max", 10},
			})
		}},
		{"outbox_publish", func() error {
			return w.query("outbox_publish", store.SegmentArgs(nil, 1, []byte{}, store.Args{
				{"wait", true}, {"partition", []int64{}}, {"rows", []int64{1}}, {"row_segment", []int32{1}}, {"row_position", []int32{1}},
			}))
		}},
		{"ids_stored", func() error {
			one := []int32{1}
			return w.query("ids_stored", store.Args{
				{"queue", queue},
				{"window", 3600},
				{"partition", p[:1]},
				{"verified", []int64{next - 5}},
				{"first", one},
				{"last", one},
				{"hashes", []uuid.UUID{{1}}},
				{"uid_segment", one},
				{"uid_index", one},
				{"uid_hi", []int64{1}},
				{"uid_lo", []int64{1}},
				{"as_of", 0},
			})
		}},
		{"timers_skip", func() error {
			return w.query("timers_skip", store.Args{
				{"queue", "q"}, {"after", "epoch"}, {"after_key", ""}, {"partition", "0"}, {"record_key", nil}, {"limit", 1000},
			})
		}},
		{"jobs_waiting", func() error {
			return w.query("jobs_waiting", store.Args{{"partition", first}, {"group", "g"}, {"from", 0}, {"before", 9}, {"span", 9}})
		}},
		{"jobs_waiting_page", func() error {
			return w.query("jobs_waiting_page", store.Args{{"queue", queue}, {"group", "g"}, {"number", 0}, {"from", 0}, {"rows", 9}, {"limit", 9}, {"only", 0}})
		}},
		{"timers_due", func() error {
			return w.query("timers_due", store.Args{
				{"since_ms", 30_000},
				{"limit", 32},
				{"queues", []string{}},
				{"only", false},
				{"after", nil},
				{"within_ms", 500},
				{"queue", nil},
				{"after_key", ""},
				{"bytes", 1 << 20},
				{"headers_max", 10},
				{"header_overhead", 64},
			})
		}},
		{"timer_list_failing", func() error {
			return w.query("timer_list_failing", store.Args{{"queue", "q1"}, {"after", "k1"}, {"limit", 5}})
		}},
		{"timer_delay", func() error {
			return w.query("timer_delay", store.Args{
				{"queues", []string{"q0"}},
				{"keys", []string{"k0"}},
				{"id_hi", []int64{0}},
				{"id_lo", []int64{0}},
				{"by", []int64{1}},
				{"errors", []string{"why"}},
			})
		}},
		{"timer_by_id", func() error {
			return w.query("timer_by_id", store.Args{{"queue", "q1"}, {"key", "k"}, {"limit", 5}, {"id", []byte("id")}})
		}},
		{"timer_queues", func() error { return w.query("timer_queues", store.Args{{"limit", 5}, {"after", ""}}) }},
		{"timer_counts", func() error { return w.query("timer_counts", store.Args{{"queues", []string{"q1"}}, {"count_max", 5}}) }},
		{"timer_totals", func() error { return w.query("timer_totals", store.Args{{"count_max", 5}}) }},
		{"timer_list", func() error { return w.query("timer_list", store.Args{{"queue", "q1"}, {"after", "k1"}, {"limit", 5}}) }},
		{"mirror_import", func() error {
			exec(t, pool, `INSERT INTO mirrors VALUES ($1, 'c', 't', '{}')`, queue)
			exec(t, pool, `UPDATE queues SET mirrored = true WHERE id = $1`, queue)
			defer exec(t, pool, `UPDATE queues SET mirrored = false`)
			from, one := []int64{200}, []int32{1}
			return w.query("mirror_import", store.Args{
				{"epoch", 1},
				{"partition", p[5:6]},
				{"cluster", []string{"c"}},
				{"topic", []string{"t"}},
				{"from", []int64{query[int64](t, pool, `
				INSERT INTO log_txns VALUES ($1, 299, 299, now(), 0, 0, 0, '{}') RETURNING 300`, p[5])}},
				{"next", []int64{301}},
				{"start", from},
				{"source_epoch", one},
				{"segments", one},
				{"base", []int64{300}},
				{"end", []int64{300}},
				{"max_ts", from},
				{"created", from},
				{"records", one},
				{"size", one},
				{"bytes", one},
				{"header", [][]byte{{1}}},
				{"data", []byte{1}},
				{"source", []string{""}},
				{"window", one},
				{"ids_item", one},
				{"ids_base", []int64{300}},
				{"ids_at", []int32{0, 1}},
				{"hashes", []uuid.UUID{{1}}},
				{"ttls", []int64{}},
			})
		}},
		{"append_queue_wide", func() error { return explainQueueWide(t, w, pool, queue, p[20:22], full) }},
		{"dedup_expire", func() error {
			return w.query("dedup_expire", store.Args{
				{"after", 0}, {"queues", []int64{}}, {"from", []time.Time{}}, {"keep", 900}, {"rows", 100},
			})
		}},
		{"mirror_offsets", func() error {
			copyAs := func(group string, share bool) error {
				return w.query("mirror_offsets", store.Args{
					{"group", group},
					{"slot", 5},
					{"id", []byte(group)},
					{"share", share},
					{"partition", p[5:6]},
					{"offset", []int64{1}},
					{"metadata", [][]byte{{}}},
					{"validate", false},
				})
			}
			exec(t, pool, `INSERT INTO share_groups VALUES ('copied share')`)
			exec(t, pool, `INSERT INTO subscriptions VALUES ($1, 'copied share', '-infinity', 'share')`, queue)
			return errors.Join(copyAs("copied", false), copyAs("copied share", true))
		}},
		{"key_order", locks.keyOrder},
		{"receipts", func() error { return locks.receipts(full) }},
		{"segments_purge", func() error {
			exec(t, pool, `UPDATE log_partitions SET start_offset = 5`)
			return w.query("segments_purge", store.Args{{"partition", first}, {"rows", 500}, {"bytes", 1 << 20}})
		}},
		{"txns_purge", func() error {
			exec(t, pool, `UPDATE log_txns SET created_at = created_at - interval '1 day' WHERE partition_id = $1 AND end_offset < 5`, first)
			return w.query("txns_purge", store.Args{{"partition", first}, {"rows", 500}, {"bytes", 1 << 20}, {"keep", 900}, {"producers", 86400}})
		}},
		{"duplicates", func() error { // in a span, in a run and in a row above it
			ids := []uuid.UUID{{15: 1}}
			exec(t, pool, `INSERT INTO log_txns SELECT $1, n, n, now(), 0, 0, 0, $2 FROM generate_series(9000, 9002) n`, p[5], ids)
			exec(t, pool, `SELECT run_write($1, 9000, '{}', 9001, 9001, 0, 1, '{0}', '{1}')`, p[5])
			return w.exec(`SELECT append_duplicates($1, 9000, 9003, 0, 0, NULL, NULL, true, now(), '-infinity', $2, 1, true, true,
				NULL, NULL, NULL, NULL, NULL, '{1}', '{9000}', '{9000}', '{1}', '{1}'), messages_finished($1, '{9000}', 0)`, p[5], ids)
		}},
		{"deleted_sweep", func() error {
			exec(t, pool, `UPDATE queues SET deleted_at = now()`)
			// The first call deletes only the share state.
			return errors.Join(w.query("deleted_sweep", store.Args{{"rows", 10}, {"bytes", 1}, {"queue", 0}, {"number", 0}}), w.query("deleted_sweep", store.Args{
				{"rows", 1_000_000}, {"bytes", 1 << 40}, {"queue", 0}, {"number", 0},
			}))
		}},
	} {
		w.plans.Reset()
		if err := c.run(); err != nil {
			t.Errorf("%s: %v", c.name, err)
			continue
		}
		got := w.plans.String()
		if strings.Count(got, "\n") < 3 {
			t.Errorf("%s: no plan was seen: %q", c.name, got)
		}
		lines := strings.Split(got, "\n")
		for i, line := range lines {
			whole := scansIndex.MatchString(line) && !strings.Contains(line, " queues_deleted ") && !strings.Contains(lines[i+1], "Index Cond: ")
			if whole || scansTable.MatchString(line) {
				t.Errorf("%s reads a whole table: %s", c.name, strings.TrimSpace(line))
			}
		}
		if full && w.version == goldenVersion {
			compareGolden(t, filepath.Join("testdata", "plans", c.name+".txt"), got)
		}
	}
}

// scansTable and scansIndex match plan nodes that may read a whole table. An index lookup by key
// has a condition on the next line. Two full scans are allowed: the table cluster has one row, and
// the index queues_deleted holds only queues that wait to be swept.
var (
	scansTable = regexp.MustCompile(`Bitmap|Seq Scan on (log_|dedup_|aborted_|outbox_|producers|cursors|queues|subscriptions|group_slots|group_record|group_checkpoints|unfinished_|leases|retries|dead_|job_|replayed_ids|leased_|share_|transaction|calls)`)
	scansIndex = regexp.MustCompile(`Index (Only )?Scan `)
)

// firstAbort aborts the first transaction of an id.
func firstAbort(id string, producer int64) store.TxnEnd {
	was := store.TxnRow{ID: id, Producer: store.ProducerEpoch{ID: producer}, Serial: 1, State: store.TxnOngoing}
	next := was
	next.State = store.TxnCompleteAbort
	return store.TxnEnd{Call: uuid.New(), Was: was, Next: next, Marker: store.MarkerSegment{IDHi: 1, Header: []byte{2}, Data: []byte("marker")}}
}
