package doctor

import (
	"context"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/cmd/queen/internal/database"
	"queenmq/compat/testkit/poll"
	"queenmq/queen/access/accesstest"
	"queenmq/store"
	"queenmq/store/storetest"
)

// want requires a finding with the status whose detail or fix contains text.
func want(t *testing.T, run func(context.Context, *facts, *report), f *facts, status, text string) {
	t.Helper()
	var r report
	run(t.Context(), f, &r)
	for _, got := range r.findings {
		if got.Status == status && strings.Contains(got.Detail+got.Fix, text) {
			return
		}
	}
	t.Errorf("got %+v, want %s with %q", r.findings, status, text)
}

//tier:gate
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

func TestThresholds(t *testing.T) {
	t.Parallel()
	f := &facts{flags: &Command{}, db: &store.Diagnosis{
		Health: store.Health{
			Connections: 90, ConnectionsMax: 97, TransactionIDAge: 1.5e9, OldestTransactionSeconds: 600,
			Standbys: []store.Standby{{LagBytes: new(int64(3 << 29))}}, Slots: []store.ReplicationSlot{{Active: true, RetainedBytes: 2 << 30}},
		},
		BrokerConnections: 15, Tables: []store.TableStats{{Name: "queen.cursors", LiveRows: 10, DeadRows: 200_000}},
	}}
	want(t, checkConnections, f, statusWarn, "8 of 97 left")
	want(t, checkBloat, f, statusWarn, "VACUUM queen.cursors")
	want(t, checkBloat, f, statusFail, "vacuumdb")
	want(t, checkTransactions, f, statusWarn, "ROLLBACK PREPARED")
	want(t, checkStandby, f, statusWarn, "1.5 GiB behind")
	want(t, checkSlots, f, statusWarn, "max_slot_wal_keep_size")
	for free, status := range map[int64]string{1 << 20: statusFail, 9 << 30: statusWarn, 11 << 30: statusOK} {
		want(t, func(_ context.Context, _ *facts, r *report) {
			judgeDisk(database.Disk{FreeBytes: free, SizeBytes: 100 << 30}, r)
		}, f, status, "of 100 GiB")
	}
}

func TestAdvertisedAddresses(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	f := &facts{db: &store.Diagnosis{Brokers: []store.BrokerRow{{Host: "127.0.0.1", Port: int32(l.Addr().(*net.TCPAddr).Port)}}}}
	want(t, checkAddresses, f, statusOK, "this host only")
	f.db.Brokers[0].PeerAddr = "broker.example:9092" // compared, never dialed
	want(t, checkAddresses, f, statusWarn, "listens on the network")
	f.db.Brokers[0].Port = -1
	want(t, checkAddresses, f, statusWarn, "unreachable")
	f.db.Brokers[0] = store.BrokerRow{}
	want(t, checkAddresses, f, statusOK, "without an address")
}

func TestCertificates(t *testing.T) {
	t.Parallel()
	ca := accesstest.NewCA(t)
	pair := ca.Issue(t, "broker")
	check := func(status, text string, change func(*facts)) {
		t.Helper()
		f := &facts{
			flags: &Command{TLSCert: pair.CertFile, TLSKey: pair.KeyFile, TLSClientCA: ca.CertFile},
			now:   time.Now(), db: &store.Diagnosis{Brokers: []store.BrokerRow{{Host: "localhost"}}},
		}
		change(f)
		want(t, checkCertificates, f, status, text)
	}
	check(statusOK, "valid until", func(*facts) {})
	check(statusWarn, pair.CertFile+" expires", func(f *facts) { f.now = f.now.Add(23 * time.Hour) })
	check(statusFail, ca.CertFile+" expired", func(f *facts) { f.now = f.now.Add(25 * time.Hour) })
	check(statusFail, "not valid before", func(f *facts) { f.now = f.now.Add(-2 * time.Hour) })
	check(statusFail, "does not match", func(f *facts) { f.flags.TLSKey = ca.KeyFile })
	check(statusFail, "no PEM certificate", func(f *facts) { f.flags.TLSCert = pair.KeyFile })
	check(statusWarn, "not broker.example", func(f *facts) { f.db.Brokers[0].Host = "broker.example" })
}

func TestManualDescribesEveryCheck(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../../docs/troubleshooting.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range checks {
		if !strings.Contains(string(page), "\n| "+c.name+" |") {
			t.Errorf("docs/troubleshooting.md has no row for %q", c.name)
		}
	}
}
