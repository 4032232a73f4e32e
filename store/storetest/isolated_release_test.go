//go:build release

package storetest

import (
	"strings"
	"testing"
)

func TestADatabaseIsReusedOnlyIfEmptyingRestoresIt(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	server := NewServer(t, "autovacuum=off") // its own, so that no other test takes the database
	pool, err := newDatabasePool(ctx, server)
	if err != nil {
		t.Fatal(err)
	}
	use := func(sql string) (oid, rows string) {
		t.Helper()
		db, err := pool.acquire(ctx)
		if err != nil {
			t.Fatal(err)
		}
		rows = string(server.Run(t, nil, "pg_dump", "-d", db.name, "--data-only"))
		rows = randomValue.ReplaceAllString(restrictKey.ReplaceAllString(strings.ReplaceAll(rows, db.name, "s"), ""), "")
		oid = string(server.Run(t, nil, "psql", "-XAtc", "SELECT oid FROM pg_database WHERE datname = '"+db.name+"'"))
		if err := execute(server.databaseURL(db.name), "SET search_path = "+db.name+";"+strings.ReplaceAll(sql, "$db", db.name)); err != nil {
			t.Fatal(err)
		}
		if err := pool.release(ctx, db); err != nil {
			t.Fatal(err)
		}
		return oid, rows
	}

	first, fresh := use(`INSERT INTO access_users VALUES ('u', true); DELETE FROM group_slots; SELECT nextval('producer_ids')`)
	second, emptied := use("")
	if second != first {
		t.Errorf("got the database %q after %q, want it reused", second, first)
	}
	if emptied != fresh {
		t.Errorf("the emptied database has\n%s\nand a new one\n%s", emptied, fresh)
	}

	for _, change := range []string{
		`ALTER TABLE queues DISABLE TRIGGER ALL`,
		`CREATE FUNCTION f() RETURNS int LANGUAGE sql AS 'SELECT 1'`,
		`GRANT SELECT ON queues TO PUBLIC`,
		`ALTER DATABASE $db SET work_mem = '1MB'`,
		`ANALYZE queues`,
		`INSERT INTO access_users SELECT n::text, true FROM generate_series(1, 20000) n`,
	} {
		changed, _ := use(change)
		if next, _ := use(""); next == changed {
			t.Errorf("the database was reused after %s", change)
		}
	}

	// Emptying makes tables grow too, which must not hide a test's rows.
	for n := range 6 {
		for range n {
			use("")
		}
		filled, _ := use(`INSERT INTO access_users SELECT n::text, true FROM generate_series(1, 20000) n`)
		if next, _ := use(""); next == filled {
			t.Fatalf("a filled database was reused, after %d tests that changed nothing", n)
		}
	}
}
