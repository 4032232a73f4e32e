//go:build long

package doctor

import (
	"regexp"
	"strings"
	"testing"

	"queenmq/store"
	"queenmq/store/storetest"
)

func TestBothRemediesMendTheApplicationsDump(t *testing.T) {
	t.Parallel()
	s := storetest.NewServer(t, "fsync=off")
	psql := func(sql string) { s.Run(t, []byte(sql), "psql", "-v", "ON_ERROR_STOP=1") }
	psql(`CREATE ROLE queen LOGIN; CREATE SCHEMA "Queen" AUTHORIZATION queen; CREATE ROLE "the ""shop""" LOGIN`)
	cfg := store.Config{URL: s.URL + " user=queen", Schema: "Queen", UnsafeDatabase: true}
	f := &facts{flags: &Command{}}
	f.flags.DatabaseURL = "external"
	check := func(status, text string) (fix string) {
		t.Helper()
		var err error
		f.db, err = store.Diagnose(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		want(t, checkDumps, f, status, text)
		var r report
		checkDumps(t.Context(), f, &r)
		return r.findings[0].Fix
	}
	const user, named = `--username=the "shop"`, `["the \"shop\""]`
	check(statusOK, "may read")
	psql(`ALTER DATABASE postgres OWNER TO "the ""shop"""`)
	check(statusWarn, named) // before the installation
	if err := store.Migrate(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}
	check(statusWarn, named)
	psql(`ALTER DATABASE postgres OWNER TO postgres; CREATE TABLE orders (); ALTER TABLE orders OWNER TO "the ""shop"""`)
	fix := check(statusWarn, "password hashes")

	exclude := strings.ReplaceAll(regexp.MustCompile(`--exclude-schema=\S+`).FindString(fix), "'", "")
	if dump := string(s.Run(t, nil, "pg_dump", user, exclude)); !strings.Contains(dump, "public.orders") {
		t.Errorf("pg_dump %s: %s", exclude, dump)
	}
	_, grant, _ := strings.Cut(fix, "password hashes: ")
	psql(grant + ` SET ROLE queen; CREATE TABLE "Queen".of_a_later_release (id serial)`)
	s.Run(t, nil, "pg_dump", user)
	check(statusOK, "may read")

	psql(`REVOKE SELECT ON "Queen".queues_id_seq FROM "the ""shop"""`)
	if fix := check(statusWarn, named); strings.Contains(fix, "--exclude-schema") {
		t.Errorf("the schema has another table, but the fix is %s", fix)
	}
	f.flags.DatabaseURL = ""
	check(statusOK, "queen backup")
	psql(`REVOKE SELECT ON pg_database FROM PUBLIC`)
	check(statusSkip, "pg_database")
}
