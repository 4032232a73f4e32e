package doctor

import (
	"testing"

	"queenmq/store"
	"queenmq/store/storetest"
)

//tier:gate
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
	want(t, checkTimers, after(`SELECT schedule('q', 1, '1', '2099-01-01', key => 'k')`), statusOK, "pending timers: 1")
	want(t, checkTimers, after(`UPDATE timers SET keyed_due_at = now() - interval '1 hour'`), statusWarn, "due for 1h")
	want(t, checkTimers, after(`UPDATE timers SET attempts = 1`), statusWarn, "failing timers: 1")
}
