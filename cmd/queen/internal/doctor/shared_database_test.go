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

//tier:gate
func TestChecksFindWhatOtherProgramsDid(t *testing.T) {
	t.Parallel()
	after := diagnoseAfter(t)
	want(t, checkPublications, after(`CREATE PUBLICATION empty`), statusOK, "none")
	want(t, checkPublications, after(`CREATE PUBLICATION dbz FOR ALL TABLES`), statusWarn, `DROP PUBLICATION "dbz"`)
	want(t, checkSchema, after(`DROP FUNCTION `+store.FunctionNames()[0]), statusFail, "run queen migrate")
	f := after(`DROP TABLE subscriptions CASCADE`)
	want(t, checkSchema, f, statusFail, "lacks table subscriptions")
	want(t, checkSchema, f, statusFail, "restore a backup")
}

//tier:gate
func TestEmptyTablesAreNotBlamedOnPrivileges(t *testing.T) {
	t.Parallel()
	after := diagnoseAfter(t)
	want(t, checkSchema, after(`TRUNCATE cluster`), statusFail, "others have rows")
	want(t, checkSchema, after(`TRUNCATE group_slots, access_state, access_users, registry_state CASCADE`), statusWarn, "otherwise run queen migrate")
}
