//go:build release

package store_test

import (
	"fmt"
	"testing"

	"queenmq/store"
	"queenmq/store/storetest"
)

// This covers the SQL that stores or compares transaction ids. `make soak` crosses the wraparound
// with all features.
func TestWraparoundOfTransactionIDsAndMultiXacts(t *testing.T) {
	t.Parallel()
	s := storetest.NewServer(t, "autovacuum = off") // it would use ids
	s.ApproachWraparound(t, storetest.Counters{TransactionID: 2000, MultiXactID: 5, MemberOffset: 7})
	admin := poolIn(t, s.URL, "public")
	// Without pg_stat_activity, the safe time comes from transaction ids.
	exec(t, admin, `CREATE ROLE broker LOGIN; GRANT CREATE ON DATABASE postgres TO broker; REVOKE SELECT ON pg_stat_activity FROM PUBLIC`)
	migrate := func() store.Config { return s.Config(t, func(c *store.Config) { c.URL += " user=broker" }) }
	cfg := migrate()
	db := storetest.OpenConfig(t, cfg)
	pool := storetest.Pool(t, db)
	session := func() func(sql string) {
		run := outboxSession(t, cfg.URL+" search_path="+cfg.Schema)
		return func(sql string) {
			t.Helper()
			if err := run(sql); err != nil {
				t.Fatal(err)
			}
		}
	}
	early, late := session(), session()
	useIDsUpTo := func(id int64) {
		late(`SET synchronous_commit = off`)
		late(fmt.Sprintf(`DO 'BEGIN WHILE pg_current_xact_id()::text::bigint < %d LOOP COMMIT; END LOOP; END'`, id))
	}
	before := s.Counters(t)

	// The cursor's snapshot is from before the wraparound. Both late commits have lower row ids than
	// a row that was read, so only their transaction ids can find them.
	early(`BEGIN; SELECT push('q', '1')`)
	exec(t, pool, `SELECT push('q', '2')`)
	cursor := wantOutbox(t, db, store.OutboxCursor{}, "2")
	safe, err := db.SafeTime(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	useIDsUpTo(1<<32 + 10)
	if held, err := db.SafeTime(t.Context()); err != nil || held.After(safe) {
		t.Errorf("the safe time moved from %v to %v past an open transaction: %v", safe, held, err)
	}
	exec(t, pool, `SELECT push('q', '3')`)
	late(`BEGIN; SELECT push('q', '4')`)
	exec(t, pool, `SELECT push('q', '5')`)
	cursor = wantOutbox(t, db, cursor, "3 5")
	early(`COMMIT`)
	late(`COMMIT`)
	wantOutbox(t, db, cursor, "1 4")
	checkSafeTimeWaitsForWriters(t, db)

	// The poll's lock and a broker's claim form a multixact, which the next poll finds in xmax.
	exec(t, pool, `SELECT schedule('q', 'claimed', '1', now()), schedule('q', 'held', '1', now())`)
	for range 10 {
		early(`BEGIN; SELECT cancel_timer('q', 'held'); SELECT FROM timers WHERE timer_key = 'claimed' FOR NO KEY UPDATE`)
		for range 2 {
			if due, err := db.FindDueTimers(t.Context(), store.TimerQuery{RowsMax: 10}); err != nil || len(due) != 1 || due[0].Key != "claimed" {
				t.Fatalf("due timers: %+v, %v; want only the claimed one", due, err)
			}
		}
		early(`ROLLBACK`)
	}

	// A migration finds the functions that it has created by their xmin.
	if query[bool](t, admin, `SELECT has_function_privilege('public', $1 || '.cancel_timer(text, text)', 'EXECUTE')`, migrate().Schema) {
		t.Error("after the wraparound, a migration leaves cancel_timer open to every role")
	}

	if after := s.Counters(t); after.TransactionID >= before.TransactionID || after.MultiXactID >= before.MultiXactID || after.MemberOffset >= before.MemberOffset {
		t.Errorf("not every counter wrapped around: from %+v to %+v", before, after)
	}
	s.Run(t, nil, "vacuumdb", "--freeze")
	if h, err := db.Health(t.Context()); err != nil || h.TransactionIDAge < 2000 || h.TransactionIDAge > 10_000 || h.MultiXactAge < 10 || h.MultiXactAge > 100 {
		t.Errorf("the ages of the databases that were frozen before the wraparound are %d and %d: %v", h.TransactionIDAge, h.MultiXactAge, err)
	}
}
