//go:build long

package doctor

import (
	"testing"

	"github.com/jackc/pgx/v5"

	"queenmq/cmd/queen/internal/database"
	"queenmq/compat/testkit/poll"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestChecksFindTheProblemsOfAServer(t *testing.T) {
	t.Parallel()
	server := storetest.NewServer(t, "full_page_writes = off", "autovacuum = off", "max_connections = 12")
	cfg := server.Config(t, func(c *store.Config) { c.UnsafeDatabase = true })
	diagnose := func(cfg store.Config) *facts {
		t.Helper()
		db, err := store.Diagnose(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		return &facts{flags: &Command{Flags: database.Flags{DatabaseURL: database.Location(cfg.URL)}}, db: db}
	}
	until := func(done func(*store.Diagnosis) bool) (f *facts) {
		t.Helper()
		poll.Until(t, "the expected state of the server", func() bool {
			f = diagnose(cfg)
			return done(f.db)
		})
		return f
	}
	conn, err := pgx.Connect(t.Context(), cfg.URL+" application_name=forgotten")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	exec := func(statements ...string) {
		t.Helper()
		for _, sql := range statements {
			if _, err := conn.Exec(t.Context(), sql); err != nil {
				t.Fatal(err)
			}
		}
	}
	exec(`SET search_path = `+pgx.Identifier{cfg.Schema}.Sanitize(), `CREATE ROLE limited LOGIN`,
		`SELECT pg_create_physical_replication_slot('abandoned', true)`, `ALTER TABLE kv SET (autovacuum_enabled = off)`,
		`BEGIN ISOLATION LEVEL REPEATABLE READ`, `SELECT 1`)
	f := diagnose(store.Config{URL: cfg.URL, Schema: cfg.Schema}) // with the default pool sizes
	want(t, checkDatabase, f, statusOK, "PostgreSQL 1")
	want(t, checkSchema, f, statusOK, "")
	want(t, checkDurability, f, statusFail, "SET full_page_writes = on")
	want(t, checkStandby, f, statusWarn, "no standby")
	want(t, checkSlots, f, statusWarn, "pg_drop_replication_slot('abandoned')")
	want(t, checkConnections, f, statusWarn, "of 9 left")
	want(t, checkConnections, f, statusWarn, "--database-max-connections=6")
	want(t, checkBloat, f, statusFail, "SET autovacuum = on")
	want(t, checkBloat, f, statusWarn, "kv RESET")
	want(t, checkTransactions, f, statusOK, "")
	f.db.OldestTransactionSeconds += transactionAgeWarn.Seconds()
	want(t, checkTransactions, f, statusWarn, `("forgotten")`)
	exec(`ROLLBACK`)

	f = diagnose(store.Config{URL: cfg.URL + " user=limited", Schema: "absent"})
	want(t, checkDatabase, f, statusWarn, "pg_read_all_stats")
	want(t, checkSchema, f, statusWarn, "queen migrate")
	want(t, checkTransactions, f, statusSkip, "cannot see")

	standby := server.Standby(t, "one")
	want(t, checkDatabase, diagnose(store.Config{URL: cfg.URL + " host=" + standby.Dir}), statusFail, "read-only")
	want(t, checkStandby, until(func(d *store.Diagnosis) bool { return d.Standbys != nil }), statusWarn, "asynchronous")
	exec(`ALTER SYSTEM SET synchronous_standby_names = 'one'`, `SELECT pg_reload_conf()`)
	want(t, checkStandby, until(func(d *store.Diagnosis) bool { return d.Standbys[0].SyncState == "sync" }), statusOK, "synchronous")
	standby.Stop(t, "fast")
	want(t, checkStandby, until(func(d *store.Diagnosis) bool { return d.Standbys == nil }), statusFail, "writes are blocked")
}
