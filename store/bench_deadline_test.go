package store_test

import (
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"queenmq/store"
	"queenmq/store/storetest"
)

// BenchmarkWriteDeadline alternates the smallest append with and without the check of its deadline, and reports the
// ratio of their times. Commits do not wait for the disk, which would hide the cost.
func BenchmarkWriteDeadline(b *testing.B) {
	h := newHotCalls(b)
	ctx := store.WithWriteDeadline(b.Context(), func() time.Time { return time.Now().Add(time.Hour) })
	conn, err := storetest.Pool(b, h.db).Acquire(ctx)
	if err != nil {
		b.Fatal(err)
	}
	defer conn.Release()
	if _, err := conn.Exec(ctx, `SET synchronous_commit = off; SET plan_cache_mode = force_generic_plan; SET enable_seqscan = off; SET enable_bitmapscan = off; SET jit = off`); err != nil {
		b.Fatal(err)
	}
	var took [2]time.Duration
	for b.Loop() {
		for checked := range took {
			began := time.Now()
			args := store.FastAppendArgs(h.segments(1, 1), true)
			args[len(args)-1] = store.DeadlineOf(ctx)
			sql := store.StatementText("append_one")
			if checked == 0 {
				sql, args = sql[:strings.LastIndex(sql, " WHERE ")], args[:len(args)-1]
			}
			var createdAt time.Time // null if nothing was stored
			if err := conn.QueryRow(ctx, sql, args...).Scan(pgtype.CompositeFields{nil, &createdAt, nil, nil}); err != nil {
				b.Fatal(err)
			}
			took[checked] += time.Since(began)
			h.end++
		}
	}
	b.ReportMetric(float64(took[1])/float64(took[0]), "ratio")
}
