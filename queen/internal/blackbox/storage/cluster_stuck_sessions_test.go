//go:build long

package storage_test

import (
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestOnlyTheStuckSessionsOfThisInstallationAreEnded(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db)
	if _, err := storetest.Pool(t, db).Exec(t.Context(), `CREATE SCHEMA other; CREATE TABLE other.cluster AS SELECT 1`); err != nil {
		t.Fatal(err)
	}
	locked := " FROM " + db.Config().Schema + ".cluster c, generate_series(1, 200) FOR KEY SHARE OF c"
	read := " FROM " + db.Config().Schema + ".cluster, generate_series(1, 200)"
	const large = "SELECT repeat('x', 200000)"
	sessions := []struct {
		name, application, sql, wait string
		ended                        bool
		pid                          uint32
	}{
		{name: "a call without its Sync", application: "queen/1", sql: "SELECT 1" + locked, wait: "ClientRead", ended: true},
		{name: "a call whose result is not read", application: "queen/1", sql: large + locked, wait: "ClientWrite", ended: true},
		{name: "an application", application: "shop", sql: "SELECT 1" + locked, wait: "ClientRead"},
		{name: "another installation", application: "queen/1", sql: "SELECT 1 FROM other.cluster FOR UPDATE", wait: "ClientRead"},
		{name: "a fetch whose result is not read", application: "queen/1", sql: large + read, wait: "ClientWrite", ended: true},
		{name: "a read without its Sync", application: "queen/1", sql: "SELECT 1" + read, wait: "ClientRead", ended: true},
		{name: "a backup", application: "pg_dump", sql: large + read, wait: "ClientWrite"},
		{name: "a migration", application: "queen/1", sql: "SELECT pg_advisory_lock(7165797901)" + locked, wait: "ClientRead"},
		{name: "a read of id hashes", application: "queen/1", sql: large + " FROM generate_series(1, 200) LEFT JOIN " + db.Config().Schema + ".log_txns ON true", wait: "ClientWrite"},
	}
	count := func(pid uint32, wait string) int {
		return enginetest.Query[int](t, db, `SELECT count(*) FROM pg_stat_activity WHERE pid = $1 AND state = 'active' AND wait_event = $2`, pid, wait)
	}
	for i := range sessions {
		s := &sessions[i]
		cfg, err := pgconn.ParseConfig(db.Config().URL)
		if err != nil {
			t.Fatal(err)
		}
		cfg.RuntimeParams["application_name"] = s.application
		conn, err := pgconn.ConnectConfig(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Conn().Close()
		for _, message := range []pgproto3.FrontendMessage{&pgproto3.Parse{Query: s.sql}, &pgproto3.Bind{}, &pgproto3.Execute{}} {
			conn.Frontend().Send(message)
		}
		if err := conn.Frontend().Flush(); err != nil {
			t.Fatal(err)
		}
		s.pid = conn.PID()
		poll.Until(t, s.name+" waits", func() bool { return count(s.pid, s.wait) == 1 })
	}
	if err := e.Brokers.EndStuckSessions(t.Context()); err != nil || count(sessions[0].pid, sessions[0].wait) != 1 {
		t.Fatalf("a recent call was ended, or: %v", err)
	}
	if err := e.Brokers.EndSessionsStuckFor(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	for _, s := range sessions {
		if s.ended {
			poll.Until(t, s.name+" is ended", func() bool { return count(s.pid, s.wait) == 0 })
		} else if count(s.pid, s.wait) != 1 {
			t.Errorf("%s was ended", s.name)
		}
	}

	// The last heartbeat of this broker expires now, during the read of id hashes.
	enginetest.Query[int](t, db, `INSERT INTO brokers (id, instance, host, port, peer_addr, version, functions, heartbeat_at)
		SELECT 99, gen_random_uuid(), '', 0, '', '', '{}', now() - $1::interval WHERE set_config('queen.feature_level', '99', true) <> '' RETURNING id`, store.BrokerDeadAfter)
	if err := e.Brokers.EndSessionsStuckFor(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	hashes := sessions[len(sessions)-1]
	poll.Until(t, "a frozen broker's read of id hashes is ended", func() bool { return count(hashes.pid, hashes.wait) == 0 })
}
