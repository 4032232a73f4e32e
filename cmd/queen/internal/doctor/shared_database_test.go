package doctor

import (
	"testing"

	"queenmq/store"
	"queenmq/store/storetest"
)

// diagnoseAfter returns a function that runs SQL in a new installation and then gathers the facts.
func diagnoseAfter(t *testing.T) func(sql string) *facts {
	t.Helper()
	db := storetest.Isolated(t)
	pool := storetest.Pool(t, db)
	return func(sql string) *facts {
		t.Helper()
		if _, err := pool.Exec(t.Context(), sql); err != nil {
			t.Fatal(err)
		}
		d, err := store.Diagnose(t.Context(), db.Config())
		if err != nil {
			t.Fatal(err)
		}
		return &facts{flags: &Command{}, db: d}
	}
}
