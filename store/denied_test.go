//go:build long

package store_test

import (
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/compat/testkit/poll"
	"queenmq/store"
	"queenmq/store/storetest"
)

// denySystemFunctions leaves only the server's start time. pg_current_wal_lsn fails with a
// feature error, and the others with a privilege error.
const denySystemFunctions = `
	CREATE FUNCTION pg_catalog.pg_current_wal_lsn_denied() RETURNS pg_lsn LANGUAGE plpgsql
		AS 'BEGIN RAISE feature_not_supported; END';
	ALTER FUNCTION pg_current_wal_lsn RENAME TO pg_current_wal_lsn_real;
	ALTER FUNCTION pg_current_wal_lsn_denied RENAME TO pg_current_wal_lsn;
	REVOKE EXECUTE ON FUNCTION pg_control_system, pg_database_size(name), pg_current_xact_id_if_assigned, pg_sequence_last_value FROM PUBLIC;
	REVOKE SELECT ON pg_stat_activity, pg_stat_replication, pg_replication_slots, pg_prepared_xacts, pg_stat_user_tables,
		pg_settings, pg_database, pg_roles, pg_locks FROM PUBLIC`

// Two installations share a server. Role blind may not even read its start time. Role
// limited may, and keeps its epoch when all connections close.
func TestDeniedSystemFunctions(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	s := storetest.NewServer(t)
	admin := poolIn(t, s.URL, "blind")
	exec(t, admin, denySystemFunctions+`;
		CREATE ROLE blind LOGIN; CREATE SCHEMA AUTHORIZATION blind;
		CREATE ROLE limited LOGIN; CREATE SCHEMA AUTHORIZATION limited;
		REVOKE EXECUTE ON FUNCTION pg_postmaster_start_time FROM PUBLIC;
		GRANT EXECUTE ON FUNCTION pg_postmaster_start_time TO limited`)
	configs, epochs := map[string]store.Config{}, map[string]int32{}
	for _, role := range []string{"blind", "limited"} {
		configs[role] = s.Config(t, func(c *store.Config) { c.Schema, c.URL = role, c.URL+" user="+role })
	}
	// Each DB is new, so only the database can tell it about the event.
	open := func(on *storetest.Server, role, user string) *store.DB {
		cfg := configs[role]
		cfg.URL = on.URL + " user=" + user
		return storetest.OpenConfig(t, cfg)
	}
	wantNewEpoch := func(on *storetest.Server, event string) {
		t.Helper()
		for role := range configs {
			first, second := open(on, role, role).Incarnation().Epoch, open(on, role, role).Incarnation().Epoch
			if first <= epochs[role] || second != first {
				t.Errorf("role %s after %s: epochs %d and %d, want one epoch above %d", role, event, first, second, epochs[role])
			}
			epochs[role] = first
		}
	}
	wantNewEpoch(s, "the first start")

	db := open(s, "blind", "blind")
	if _, err := db.Register(ctx, broker(), 1, uuid.Nil); err != nil {
		t.Fatal(err)
	}
	if raised, err := db.RaiseFeatureLevel(ctx, store.NewestFeatureLevel); err != nil || !raised {
		t.Errorf("feature level %d, %v", db.FeatureLevel(), err)
	}
	exec(t, poolIn(t, configs["blind"].URL, "blind"), `SELECT object_store_home(), feature_level_use(0, 0)`)
	exec(t, poolIn(t, configs["blind"].URL, "blind"), `DELETE FROM log_segments`) // evaluates the disk guard's condition
	// The second call uses the remembered denials.
	for range 2 {
		if h, err := db.Health(ctx); err != nil || len(h.Denied) != 7 || h.Version == "" {
			t.Errorf("Health: %+v, %v", h, err)
		}
	}
	if d, err := store.Diagnose(ctx, db.Config()); err != nil || d.SchemaErr != nil || d.ServerErr != nil || len(d.Denied) != 8 || d.Settings["fsync"] != "on" {
		t.Errorf("Diagnose: %+v, %v", d, err)
	}
	checkSafeTimeWaitsForWriters(t, db)

	epochs["blind"] = open(s, "blind", "postgres").Incarnation().Epoch
	if got := open(s, "blind", "blind").Incarnation().Epoch; got != epochs["blind"] {
		t.Errorf("roles with different privileges have epochs %d and %d", epochs["blind"], got)
	}

	// On another server, a restored dump can get the same OIDs.
	homeWithoutOID := func(on *storetest.Server) string {
		return query[string](t, poolIn(t, on.URL+" user=limited", "limited"),
			`SELECT array_remove(string_to_array(object_store_home(), '/'), tableoid::text)::text FROM cluster`)
	}
	original := homeWithoutOID(s)

	// To a new broker, a restored file copy looks like this restart.
	s.Restart(t, "fast")
	admin.Reset()
	wantNewEpoch(s, "a restart")

	dump := s.Run(t, nil, "pg_dump", "-n", "blind", "-n", "limited")
	s.Run(t, append([]byte("DROP SCHEMA blind, limited CASCADE;\n"), dump...), "psql", "-q", "-1", "-v", "ON_ERROR_STOP=1")
	wantNewEpoch(s, "restoring a dump")
	restored := homeWithoutOID(s)
	if restored == original {
		t.Errorf("a restored dump with the same OIDs would own the object store as %s", restored)
	}

	standby := s.Standby(t, "standby")
	exec(t, admin, `ALTER SYSTEM SET synchronous_standby_names = 'standby'`)
	exec(t, admin, `SELECT pg_reload_conf()`)
	db = open(s, "blind", "blind")
	const locker = `SELECT xmax::text FROM cluster` // a commit waits for the standby if it locked a row
	for before, deadline := query[string](t, admin, locker), time.Now().Add(time.Minute); query[string](t, admin, locker) == before; {
		if err := db.AwaitStandby(ctx); err != nil || time.Now().After(deadline) {
			t.Fatalf("AwaitStandby does not wait: %v", err)
		}
	}
	if h, err := db.Health(ctx); err != nil || h.MissingStandbys() != 0 {
		t.Errorf("a hidden standby counts as missing: %+v, %v", h, err)
	}
	s.Stop(t, "immediate")
	standby.Promote(t)
	wantNewEpoch(standby, "a failover")
	if promoted := homeWithoutOID(standby); promoted != restored {
		t.Errorf("a failover changed the object store's owner from %s to %s", restored, promoted)
	}
}

func checkSafeTimeWaitsForWriters(t *testing.T, db *store.DB) {
	t.Helper()
	ctx, pool := t.Context(), storetest.Pool(t, db)
	write := func() (stamp time.Time, end func()) {
		tx, err := pool.Begin(ctx)
		if err == nil {
			err = tx.QueryRow(ctx, `SELECT clock_timestamp() WHERE pg_current_xact_id() IS NOT NULL`).Scan(&stamp)
		}
		if err != nil {
			t.Fatal(err)
		}
		return stamp, func() { _ = tx.Rollback(ctx) }
	}
	first, endFirst := write()
	for range 3 {
		if safe, err := db.SafeTime(ctx); err != nil || safe.After(first) {
			t.Errorf("safe time %v, %v; a write at %v is uncommitted", safe, err, first)
		}
	}
	second, endSecond := write()
	defer endSecond()
	endFirst()
	poll.Until(t, "the safe time advances", func() bool { // autovacuum may hold it back
		safe, err := db.SafeTime(ctx)
		if err != nil || safe.After(second) {
			t.Fatalf("safe time %v, %v; want between %v and %v", safe, err, first, second)
		}
		return safe.After(first)
	})
}
