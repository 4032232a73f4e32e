package store_test

import (
	"errors"
	"time"

	"github.com/google/uuid"

	"queenmq/store"
)

// receipts has a job of each kind of group that is completed in SQL, swept and purged.
func (f *planFixture) receipts() error {
	p, ordered := f.p[30], uuid.Must(uuid.NewV7())
	if f.full {
		exec(f.t, f.pool, `INSERT INTO job_receipts (partition_id, group_name, record_offset, generation, settled_at) SELECT $1, 'old', n, 0, now() FROM generate_series(1, 20000) n`, p)
		exec(f.t, f.pool, `INSERT INTO job_results SELECT $1, n, 1, now(), gen_random_uuid(), 0, false, 'old', '1' FROM generate_series(1, 20000) n`, p)
		exec(f.t, f.pool, `ANALYZE job_receipts, job_results`)
	}
	f.subscribe("locks", false)
	c := leaseCall(p, "locks", 1)
	unordered := uuid.UUID{6: 0x80}
	c.Wants[0].Member = unordered.String()
	err := f.apply(c, 0, 0)
	exec(f.t, f.pool, `INSERT INTO cursors (partition_id, group_name, next_offset, kafka, committed_at, lease_id, lease_end, lease_until) VALUES ($1, 'cursor', 0, false, now(), $2, 0, 'infinity')`, p, ordered)
	exec(f.t, f.pool, `INSERT INTO leases VALUES ($2, 'cursor', ARRAY[$1::bigint], 1, now())`, p, ordered)
	exec(f.t, f.pool, `INSERT INTO share_ranges SELECT $1, 'locks', 0, 0, 'acquired', 'infinity', $2::uuid::text, $2, 1, 0, false, true ON CONFLICT DO NOTHING`, p, unordered)
	exec(f.t, f.pool, `INSERT INTO leases VALUES ($2, 'locks', ARRAY[$1::bigint], 1, now()) ON CONFLICT DO NOTHING`, p, unordered)
	f.plans.Reset()
	settle := store.Args{{"partitions", []int64{p, p}}, {"groups", []string{"cursor", "locks"}}, {"offsets", []int64{0, 0}}, {"generations", []int32{0, 0}}}
	finish := func(group string) error {
		return f.query("receipts_complete", store.Args{{"partition", p}, {"group", group}, {"offsets", []int64{0}}, {"ids", [][]byte{{1}}}, {"acked_max", 9}})
	}
	return errors.Join(err,
		f.exec(`SELECT complete($1, $3, 0), complete($2, $3, 0, '1')`, ordered.String(), unordered.String(), p),
		f.query("receipts_new", store.Args{{"from", 1}, {"running", []int64{1}}, {"limit", 9}}),
		finish("cursor"), finish("locks"), f.query("receipts_settle", settle),
		f.query("receipts_among", store.Args{{"partition", p}, {"group", "locks"}, {"offsets", []int64{0}}}),
		f.query("receipts_of_lease", store.Args{{"lease", ordered.String()}}),
		f.query("receipts_purge", store.Args{{"from", time.Time{}}, {"rows", 9}}),
		f.query("results_unnamed", store.Args{{"from", time.Time{}}, {"limit", 9}}),
		f.query("results_name", store.Args{{"partition", p}, {"group", "locks"}, {"offsets", []int64{0}}, {"hashes", []uuid.UUID{ordered}}}),
		f.query("result_at", store.Args{{"partition", p}, {"group", "locks"}, {"offset", 0}}),
		f.query("results_of_id", store.Args{{"queue", 1}, {"group", "locks"}, {"hash", ordered}, {"partition", ""}, {"offset", nil}, {"limit", 9}}),
		f.query("jobs_ended", store.Args{{"partitions", []int64{p}}, {"groups", []string{"locks"}}, {"offsets", []int64{9}}}),
		f.query("results_purge", store.Args{{"from", 0}, {"rows", 9}}))
}
