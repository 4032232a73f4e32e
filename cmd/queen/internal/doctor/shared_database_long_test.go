//go:build long

package doctor

import (
	"testing"

	"queenmq/store"
)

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

func TestEmptyTablesAreNotBlamedOnPrivileges(t *testing.T) {
	t.Parallel()
	after := diagnoseAfter(t)
	want(t, checkSchema, after(`TRUNCATE cluster`), statusFail, "others have rows")
	want(t, checkSchema, after(`TRUNCATE group_slots, access_state, access_users, registry_state CASCADE`), statusWarn, "otherwise run queen migrate")
}
