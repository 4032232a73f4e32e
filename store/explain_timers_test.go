package store_test

import (
	"time"

	"github.com/google/uuid"

	"queenmq/store"
)

// timerCases has the statements of timers, and the key-value store and the outbox beside them.
func (f *planFixture) timerCases() []planCase {
	t, w, queue, p, first, next := f.t, f.watch, f.queue, f.p, f.p[0], f.next
	return []planCase{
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
		{"job_positions", func() error {
			return w.query("job_positions", store.Args{{"partitions", []int64{first}}, {"queue", queue}, {"group", "g"}})
		}},
		{"replay_copies", func() error {
			return w.query("replay_copies", store.Args{{"partitions", []int64{first}}, {"hashes", []uuid.UUID{{1}}}, {"group", "g"}})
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
			return w.query("timer_by_id", store.Args{{"queue", "q1"}, {"key", "k"}, {"limit", 5}, {"id", []byte("id")}, {"partition", "0"}})
		}},
		{"timer_queues", func() error { return w.query("timer_queues", store.Args{{"limit", 5}, {"after", ""}}) }},
		{"timer_counts", func() error { return w.query("timer_counts", store.Args{{"queues", []string{"q1"}}, {"count_max", 5}}) }},
		{"timer_totals", func() error { return w.query("timer_totals", store.Args{{"count_max", 5}}) }},
		{"timer_list", func() error { return w.query("timer_list", store.Args{{"queue", "q1"}, {"after", "k1"}, {"limit", 5}}) }},
	}
}
