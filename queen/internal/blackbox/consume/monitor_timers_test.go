//go:build long

package consume_test

import (
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/store/storetest"
)

func TestMetricsCountFewTimersAndEstimateMany(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	check := func(sql string, want samples) {
		t.Helper()
		if _, err := storetest.Pool(t, db).Exec(t.Context(), sql); err != nil {
			t.Fatal(err)
		}
		got, _ := scrape(t, storetest.Open(t, db), -1, func(e *enginetest.Broker) { _, _ = e.TimerTotals(t.Context()) })
		got.want(t, want)
	}
	check(`SELECT schedule('q', n, '1', '2099-01-01', key => NULLIF(n, 1)::text) FROM generate_series(1, 3) n;
		UPDATE timers SET attempts = 1 WHERE timer_key = '2'`,
		samples{"queen_timers_pending": 3, "queen_timers_failing": 1, "queen_timers_overdue_seconds": 0})
	// Only the estimate knows of these rows.
	check(`ALTER TABLE timers SET (autovacuum_enabled = off);
		INSERT INTO timers SELECT 'r', n, NULL, '', '', n, n, '2099-01-01', '2099-01-01' FROM generate_series(1, 100000) n;
		UPDATE pg_class SET reltuples = 4e6 WHERE oid = 'timers'::regclass`, samples{"queen_timers_pending": 4e6})
}
