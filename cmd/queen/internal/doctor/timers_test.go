//go:build long

package doctor

import (
	"testing"
	"time"

	"queenmq/store"
	"queenmq/store/storetest"
)

func TestTimerCheckFindsOverdueAndFailingTimers(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	after := func(sql string) *facts {
		t.Helper()
		_, err := storetest.Pool(t, db).Exec(t.Context(), sql)
		d, diagnoseErr := store.Diagnose(t.Context(), db.Config())
		if err != nil || diagnoseErr != nil {
			t.Fatal(err, diagnoseErr)
		}
		return &facts{db: d}
	}
	want(t, checkTimers, after(`SELECT schedule('q', 1, '1', now() + interval '1 day', key => 'k')`), statusOK, "pending timers: 1")
	storetest.NewClock(t, db).Advance(25 * time.Hour)
	want(t, checkTimers, after(``), statusWarn, "due for 1h")
	want(t, checkTimers, after(`UPDATE timers SET attempts = 1`), statusWarn, "failing timers: 1")
}
