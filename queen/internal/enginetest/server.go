package enginetest

import (
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/testkit/poll"
	"queenmq/store/storetest"
)

// Psql runs SQL on a server without a store.DB, whose first connection would begin a database epoch.
// It returns the output without column names.
func Psql(t *testing.T, s *storetest.Server, sql string) string {
	t.Helper()
	return strings.TrimSpace(string(s.Run(t, []byte(storetest.SQL(sql)), "psql", "-XAtq", "-v", "ON_ERROR_STOP=1")))
}

// CrashAfter calls write, kills a process of the server, and waits until the server has recovered by
// itself. The asynchronous commits of write are lost, unless another commit has flushed them.
func CrashAfter(t *testing.T, s *storetest.Server, write func()) {
	t.Helper()
	witness, err := pgx.Connect(t.Context(), s.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer witness.Close(t.Context())
	const idleWriter = `SELECT pid FROM pg_stat_activity WHERE backend_type = 'walwriter' AND lower(wait_event) = 'walwritermain'`
	pid := 0
	poll.Until(t, "the WAL writer is suspended without a lock", func() bool {
		pid, _ = strconv.Atoi(Psql(t, s, idleWriter)) // 0 while it is busy
		if pid == 0 || !suspend(t, pid) {
			return false
		}
		if Psql(t, s, idleWriter) == "" {
			_ = syscall.Kill(pid, syscall.SIGCONT)
			return false
		}
		return true
	})
	func() {
		defer func() { _ = syscall.Kill(pid, syscall.SIGKILL) }() // also if write fails the test
		write()
	}()
	if _, err := witness.Exec(t.Context(), `SELECT pg_sleep(120)`); err == nil {
		t.Fatal("a session outlived the crash")
	}
	if err := s.WaitReady(); err != nil {
		t.Fatal(err)
	}
}

// Clone is a physical copy of a server that follows it by logical replication, as in a blue/green
// deployment. It has the source's system identifier and OIDs, but transaction ids of its own.
type Clone struct {
	*storetest.Server
	source *storetest.Server
}

// NewClone clones a server with wal_level=logical. Nothing may write to the server meanwhile.
func NewClone(t *testing.T, source *storetest.Server) Clone {
	t.Helper()
	c := Clone{source.Standby(t, "clone"), source}
	c.Promote(t)
	Psql(t, source, `CREATE PUBLICATION everything FOR ALL TABLES; SELECT pg_create_logical_replication_slot('clone', 'pgoutput')`)
	Psql(t, c.Server, `CREATE SUBSCRIPTION clone CONNECTION '`+source.URL+`' PUBLICATION everything WITH (create_slot = false, copy_data = false)`)
	return c
}

// CatchUp waits until the clone has applied all earlier commits of its source.
func (c Clone) CatchUp(t *testing.T) {
	t.Helper()
	end := Psql(t, c.source, `SELECT pg_current_wal_lsn()`)
	poll.Until(t, "the clone has caught up", func() bool {
		return Psql(t, c.source, `SELECT replay_lsn >= '`+end+`' FROM pg_stat_replication WHERE application_name = 'clone'`) == "t"
	})
}

// Detach lets the clone catch up, and ends the replication.
func (c Clone) Detach(t *testing.T) {
	t.Helper()
	c.CatchUp(t)
	Psql(t, c.Server, `DROP SUBSCRIPTION clone`)
}
