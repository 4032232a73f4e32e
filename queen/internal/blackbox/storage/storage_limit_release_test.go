//go:build release

package storage_test

import (
	"strings"
	"testing"

	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/store"
	"queenmq/store/storetest"
)

// Retention deletes the records, but a report's snapshot keeps vacuum from removing them.
func TestDeletedRowsCountUntilVacuumCanRemoveThem(t *testing.T) {
	t.Parallel()
	server := storetest.NewServer(t)
	l := openLimited(t, storetest.OpenConfig(t, server.Config(t, nil)), testLimit)
	enginetest.CreateTopic(t, l.Broker, "runaway", 4)
	report, err := l.sql.Begin(t.Context())
	l.must(err)
	defer func() { _ = report.Rollback(t.Context()) }()
	l.must(enginetest.ErrorOf(report.Exec(t.Context(), "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SET LOCAL idle_in_transaction_session_timeout = 0; SELECT 1")))
	for range 3 {
		l.floodTopic("runaway")
		l.purge("runaway", 1)
		poll.Until(t, "the records are deleted", func() bool { return enginetest.Query[int](t, l.DB, "SELECT count(*) FROM log_segments") == 0 })
	}
	l.wantFilesBetween(0.8, 1)
	l.must(l.push("jobs", 100), l.sqlPush("jobs", 100))

	// A crash ends the snapshot, and resets the statistics that count the dead rows.
	server.Restart(t, "immediate")
	l.sql.Reset()
	poll.Until(t, "writes resume", func() bool { return l.push("runaway", 1) == nil })
	l.untilUsedBelow(0.5)
	l.floodTopic("runaway")
	l.wantFilesBetween(0.7, 1.2)
}

func TestOnlyALimitNeedsTheSizeFunctions(t *testing.T) {
	t.Parallel()
	server := storetest.NewServer(t)
	enginetest.Psql(t, server, "CREATE ROLE broker LOGIN; GRANT CREATE ON DATABASE postgres TO broker")
	cfg := store.Config{URL: server.URL + " user=broker", Schema: "queen"}
	if err := store.Migrate(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}
	enginetest.Psql(t, server, "REVOKE ALL ON FUNCTION pg_relation_size(regclass), pg_relation_size(regclass, text), pg_total_relation_size FROM PUBLIC")
	db := storetest.OpenConfig(t, cfg)
	l := openLimited(t, db, unlimited)
	l.must(l.sqlPush("q", 1), l.push("q", 1))
	if _, err := queen.Open(t.Context(), queen.Config{DB: db}); err == nil || !strings.Contains(err.Error(), "pg_total_relation_size") {
		t.Errorf("got %v", err)
	}
}
