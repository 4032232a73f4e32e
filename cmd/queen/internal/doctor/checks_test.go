package doctor

import (
	"context"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"queenmq/cmd/queen/internal/database"
	"queenmq/queen/access/accesstest"
	"queenmq/store"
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
