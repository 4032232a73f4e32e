//go:build long

package upgrade

import (
	"testing"

	"queenmq/compat/broker"
)

// A restricted role cannot install functions. So each release must still find its own, however long ago it last
// ran, and whichever release has migrated since.
func TestRestrictedRoleGoesBackAndForthUnderLoad(t *testing.T) {
	t.Parallel()
	_, err := currentBinary() // before the load starts
	check(t, err)
	db := externalDatabase(t)
	db.exec(t, `CREATE SCHEMA queen; CREATE ROLE broker LOGIN; CREATE ROLE monitor; GRANT USAGE ON SCHEMA queen TO broker;
		ALTER DEFAULT PRIVILEGES IN SCHEMA queen GRANT SELECT, INSERT, UPDATE, DELETE ON TABLES TO broker;
		ALTER DEFAULT PRIVILEGES IN SCHEMA queen GRANT USAGE ON SEQUENCES TO broker`)
	var loads []*load
	// replaceBroker starts a broker beside the previous one, stops that, and lets a day pass.
	replaceBroker := func(name string, binary func() (string, error)) {
		t.Helper()
		next := startLoad(t, name, start(t, binary, broker.Config{DatabaseURL: db.url + "&user=broker"}))
		next.advance(t, 10)
		if len(loads) > 0 {
			previous := loads[len(loads)-1]
			previous.advance(t, 5)
			previous.stop(t)
			check(t, previous.node.Stop(timeout))
		}
		loads = append(loads, next)
		db.exec(t, `UPDATE schema_files SET used_at = used_at - interval '1 day'`)
		check(t, db.migrate(t, binary))
		db.exec(t, `SET ROLE monitor`)
		equal(t, "the lag view with "+name, db.column(t, `SELECT consumer_group FROM consumer_lag WHERE queue = 'shared'`), "[workers]")
		db.exec(t, `RESET ROLE`)
	}

	check(t, db.migrate(t, previousRelease.binary))
	db.exec(t, `SELECT grant_monitor('monitor')`)
	replaceBroker("released", previousRelease.binary)
	check(t, db.migrate(t, currentBinary))
	loads[0].advance(t, 2)
	migratedAt := len(loads[0].node.Log())
	replaceBroker("upgraded", currentBinary)
	replaceBroker("back", previousRelease.binary)
	replaceBroker("upgraded-again", currentBinary)

	last := loads[len(loads)-1]
	last.stop(t)
	equal(t, "the broker's role", db.column(t, `SELECT DISTINCT usename::text FROM pg_stat_activity WHERE usename = 'broker'`), "[broker]")
	verifyLoads(t, last.node, loads...)
	loads[0].node.migratedAt = migratedAt
	for _, l := range loads {
		wantNoSQLErrors(t, l.node)
	}
}
