package store_test

import (
	"time"

	"github.com/google/uuid"

	"queenmq/store"
)

// groupCases has the statements of delivery, groups and the upkeep of partitions.
func (f *planFixture) groupCases() []planCase {
	t, w, pool, queue, p, first := f.t, f.watch, f.pool, f.queue, f.p, f.p[0]
	return []planCase{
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
		{"share_apply", f.shareGroup},
		{"share_due", func() error { return w.query("share_due", store.Args{{"partition", 0}, {"group", ""}, {"limit", 10}}) }},
		{"share_sweep", func() error { return w.query("share_sweep", store.Args{{"partition", first}, {"group", "s"}}) }},
		{"share_retries", f.retries},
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
		{"feed_newest", func() error {
			return w.query("feed_newest", store.Args{{"queue", queue}, {"position", []int64{5, 3}}, {"entries", 100}, {"limit", 10}})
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
			f.subscribe("fast", false)
			return f.fast("fast", p[20], nil, nil)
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
				{"stated", []bool{false}},
				{"queues", []int64{queue}},
				{"groups", names},
				{"waiting", names},
				{"names", names},
				{"namespaces", names},
				{"tasks", names},
			})
		}},
		{"ack", func() error {
			acks := []map[string]any{{"group": "new", "partition": first, "offsets": []int{1, 2, 3}, "outcomes": []string{"completed", "failed", "dlq"}}}
			return w.query("ack", store.Args{{"call", uuid.New()}, {"acks", acks}, {"acked_max", 10}})
		}},
		{"ordered_replay", f.orderedReplay},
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
	}
}
