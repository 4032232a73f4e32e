//go:build release

package doctor

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/testkit/poll"
	"queenmq/store"
	"queenmq/store/storetest"
)

// session returns a function that runs statements on a connection of its own.
func session(t *testing.T, url string) func(statements ...string) {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return func(statements ...string) {
		t.Helper()
		for _, sql := range statements {
			if _, err := conn.Exec(t.Context(), sql); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// awaitFindings waits until judge reports exactly one finding for each of wants, to a role without
// privileges. A want lists parts of the finding, separated by "…".
func awaitFindings(t *testing.T, server *storetest.Server, judge func(*store.Diagnosis, *report), wants ...string) {
	t.Helper()
	poll.NoError(t, "the findings", func() error {
		db, err := store.Diagnose(t.Context(), store.Config{URL: server.URL + " user=limited", Schema: "absent"})
		if err != nil {
			t.Fatal(err)
		}
		var r report
		judge(db, &r)
		matches := len(r.findings) == len(wants)
		for i := 0; matches && i < len(wants); i++ {
			for part := range strings.SplitSeq(wants[i], "…") {
				matches = matches && strings.Contains(fmt.Sprint(r.findings[i]), part)
			}
		}
		if !matches {
			return fmt.Errorf("got %+v, want %q", r.findings, wants)
		}
		return nil
	})
}

func TestOldIDsWarnAndNameTheSlotThatHoldsThem(t *testing.T) {
	t.Parallel()
	server := storetest.NewServer(t, "wal_level = logical", "autovacuum_naptime = 1")
	session(t, server.URL)(`CREATE ROLE limited LOGIN`, `SELECT pg_create_logical_replication_slot('abandoned', 'pgoutput')`)
	server.SkipTo(t, storetest.Counters{TransactionID: 400e6, MultiXactID: 1})
	awaitFindings(t, server, judgeIDAges)
	server.SkipTo(t, storetest.Counters{TransactionID: 600e6, MultiXactID: 1})
	awaitFindings(t, server, judgeIDAges, "warn…transaction ID has age 59999", "pg_drop_replication_slot('abandoned')")

	session(t, server.URL)(`SELECT pg_drop_replication_slot('abandoned')`)
	awaitFindings(t, server, judgeIDAges)
}

func TestOldIDsFailAndNameTheirDatabaseAndTable(t *testing.T) {
	t.Parallel()
	// Autovacuum never starts, so the ages stay.
	server := storetest.NewServer(t, "autovacuum = off", "autovacuum_freeze_max_age = 2000000000", "autovacuum_multixact_freeze_max_age = 2000000000")
	session(t, server.URL)(`CREATE ROLE limited LOGIN`, `CREATE DATABASE other`, `CREATE TABLE "Orders" (note text)`,
		`ALTER DATABASE template0 ALLOW_CONNECTIONS true`)
	server.SkipTo(t, storetest.Counters{TransactionID: 900e6, MultiXactID: 900e6})
	awaitFindings(t, server, judgeIDAges)
	server.SkipTo(t, storetest.Counters{TransactionID: 1100e6, MultiXactID: 1200e6})
	awaitFindings(t, server, judgeIDAges,
		"fail…transaction ID has age 10999…--min-xid-age…lower autovacuum_freeze_max_age",
		"fail…multixact ID has age 11999…--min-mxid-age…lower autovacuum_multixact_freeze_max_age")

	server.Run(t, nil, "vacuumdb", "template0")
	server.Run(t, nil, "vacuumdb", "template1")
	locker := session(t, server.URL)
	locker(`BEGIN`, `LOCK "Orders" IN SHARE MODE`)
	server.Run(t, nil, "vacuumdb", "--skip-locked", "postgres")
	locker(`COMMIT`)
	server.Run(t, nil, "vacuumdb", "other")
	awaitFindings(t, server, judgeIDAges, `in table public."Orders" of database "postgres"`, `in table public."Orders" of database "postgres"`)

	server.Run(t, nil, "vacuumdb", "--all", "--min-xid-age", "250000000") // the fix that doctor prints
	awaitFindings(t, server, judgeIDAges)

	server.SkipTo(t, storetest.Counters{TransactionID: 2200e6, MultiXactID: 1200e6})
	for _, database := range []string{"template0", "template1", "postgres"} {
		server.Run(t, nil, "vacuumdb", database)
	}
	awaitFindings(t, server, judgeIDAges, `fail…, in database "other"`)
}

// No session survives the restart that skips IDs, so these tests use IDs up, and lower the threshold.
const useIDs = `DO 'BEGIN FOR i IN 1..2000 LOOP PERFORM pg_current_xact_id(); COMMIT; END LOOP; END'`

func judgeHolders(db *store.Diagnosis, r *report) { reportHolders(db.Freezing.Holders, 1000, r) }

func TestTransactionsThatHoldVacuumBackAreNamed(t *testing.T) {
	t.Parallel()
	server := storetest.NewServer(t, "max_prepared_transactions = 1", "synchronous_commit = off")
	admin, writer, reader := session(t, server.URL), session(t, server.URL+" application_name=writer"), session(t, server.URL+" application_name=reader")
	admin(`CREATE ROLE limited LOGIN`, `BEGIN`, `SELECT pg_current_xact_id()`, `PREPARE TRANSACTION 'it''s'`)
	writer(`BEGIN`, `SELECT pg_current_xact_id()`)
	admin(useIDs)
	reader(`BEGIN ISOLATION LEVEL REPEATABLE READ`, `SELECT 1`) // its snapshot is as old as the prepared transaction
	awaitFindings(t, server, judgeHolders, `ROLLBACK PREPARED 'it''s';`, `transaction of process…("writer")…pg_terminate_backend`)
	admin(`ROLLBACK PREPARED 'it''s'`)
	writer(`COMMIT`)
	awaitFindings(t, server, judgeHolders, `snapshot of process…("reader")`)
	reader(`COMMIT`)
	awaitFindings(t, server, judgeHolders)
}

func TestAStandbyWithoutFeedbackIsNamedBesideAnApplication(t *testing.T) {
	t.Parallel()
	server := storetest.NewServer(t, "wal_receiver_status_interval = 1")
	judge := func(db *store.Diagnosis, r *report) { checkReadReplicas(t.Context(), &facts{db: db}, r) }
	admin := session(t, server.URL)
	admin(`CREATE ROLE limited LOGIN`)
	standby := session(t, server.Standby(t, "reports").URL)
	awaitFindings(t, server, judge, "no standby would cancel")
	admin(`CREATE TABLE orders ()`)
	awaitFindings(t, server, judge, `warn…standby "reports"…hot_standby_feedback = on`)
	standby(`ALTER SYSTEM SET hot_standby_feedback = on`, `SELECT pg_reload_conf()`)
	awaitFindings(t, server, judge, "no standby would cancel")
}

func TestStandbyThatHoldsVacuumBackIsNamed(t *testing.T) {
	t.Parallel()
	server := storetest.NewServer(t, "hot_standby_feedback = on", "wal_receiver_status_interval = 1", "synchronous_commit = off")
	admin := session(t, server.URL)
	admin(`CREATE ROLE limited LOGIN`)
	session(t, server.Standby(t, "reports").URL)(`BEGIN ISOLATION LEVEL REPEATABLE READ`, `SELECT 1`)
	admin(useIDs)
	awaitFindings(t, server, judgeHolders, `standby "reports"…hot_standby_feedback`)
}
