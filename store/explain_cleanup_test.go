package store_test

import (
	"errors"
	"time"

	"github.com/google/uuid"

	"queenmq/store"
)

// cleanupCases has the statements of mirrors, deduplication and cleanup. They come last, because they delete the queue.
func (f *planFixture) cleanupCases() []planCase {
	t, w, pool, queue, p, first, full := f.t, f.watch, f.pool, f.queue, f.p, f.p[0], f.full
	return []planCase{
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
		{"key_order", f.keyOrder},
		{"receipts", f.receipts},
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
	}
}
