//go:build long

package store_test

import (
	"testing"

	"github.com/google/uuid"

	"queenmq/store"
	"queenmq/store/storetest"
)

// A starting broker migrates first. So that session finds the crash if no other broker is running.
func TestMigrationBeginsTheEpochAfterACrashThatKilledTheBroker(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	pool, before := storetest.Pool(t, db), db.Incarnation().Epoch
	if err := registerForHeartbeats(t, db)(); err != nil {
		t.Fatal(err)
	}
	db.Close()
	exec(t, pool, `DELETE FROM epoch_marker`)
	if err := store.Migrate(t.Context(), db.Config()); err != nil {
		t.Fatal(err)
	}
	if after := query[int32](t, pool, `SELECT epoch FROM cluster`); after <= before {
		t.Errorf("the epoch is %d, want one above %d", after, before)
	}
}

// On Amazon Aurora, a crash recovery keeps the marker, and shows only in that all sessions have ended.
func TestCrashBeginsAnEpochWhereUnloggedTablesSurvive(t *testing.T) {
	t.Parallel()
	for _, aurora := range []bool{false, true} {
		db := openNamed(t, storetest.IsolatedConfig(t), func(*store.Config) {})
		pool := storetest.Pool(t, db)
		if aurora {
			exec(t, pool, `CREATE FUNCTION aurora_version() RETURNS text RETURN '15.4.0'`)
		}
		first := storetest.Open(t, db).Incarnation().Epoch
		if second := storetest.Open(t, db).Incarnation().Epoch; second != first {
			t.Errorf("Aurora %v: a second broker changed the epoch from %d to %d", aurora, first, second)
		}
		validFrom := query[int32](t, pool, `SELECT group_records_valid_from FROM cluster`)
		exec(t, pool, `SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE application_name = 'queen/' || $1`, db.Config().Application)
		if after := storetest.Open(t, db).Incarnation().Epoch; after > first != aurora {
			t.Errorf("Aurora %v: the epoch is %d before all sessions ended, and %d afterward", aurora, first, after)
		}
		if got := query[int32](t, pool, `SELECT group_records_valid_from FROM cluster`); got != validFrom {
			t.Errorf("Aurora %v: the stored members of Kafka groups are valid from epoch %d, want %d as before", aurora, got, validFrom)
		}
	}
}

// A broker's connections stay open if the marker is deleted by logical replication. Another broker may then begin
// the next epoch before this one has seen the marker missing.
func TestHeartbeatLeavesAnEpochThatHasEnded(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*testing.T, *store.DB){
		"a replicated heartbeat": func(t *testing.T, db *store.DB) {
			exec(t, storetest.Pool(t, db), `BEGIN; SET LOCAL session_replication_role = replica; UPDATE brokers SET beats = beats; COMMIT`)
		},
		"another broker has begun the next": func(t *testing.T, db *store.DB) {
			exec(t, storetest.Pool(t, db), `DELETE FROM epoch_marker`)
			storetest.Open(t, db)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db, b := storetest.Isolated(t), broker()
			id, err := db.Register(t.Context(), b, store.AnyBrokerID, uuid.UUID{})
			if err != nil {
				t.Fatal(err)
			}
			epochAfterHeartbeat := func() int32 {
				if ok, err := db.Heartbeat(t.Context(), id, b.Instance); !ok || err != nil {
					t.Fatalf("heartbeat: %v, %v", ok, err)
				}
				if _, err := db.CatalogVersion(t.Context()); err != nil {
					t.Fatal(err)
				}
				return db.Incarnation().Epoch
			}
			before := epochAfterHeartbeat()
			end(t, db)
			after := epochAfterHeartbeat()
			if later := epochAfterHeartbeat(); after <= before || later != after {
				t.Errorf("the epochs are %d, %d and %d; want one change", before, after, later)
			}
			if got := query[int32](t, storetest.Pool(t, db), `SELECT group_records_valid_from FROM cluster`); got > before {
				t.Errorf("the stored members of Kafka groups are valid only from epoch %d", got)
			}
		})
	}
}

func TestNewEpochRestartsOnlyForeignCheckpoints(t *testing.T) {
	t.Parallel()
	const ahead = `(pg_current_xact_id()::text::bigint + 1000000000)`
	for name, test := range map[string]struct {
		change  string
		foreign bool
	}{
		"own ids":                  {`SELECT`, false},
		"a checkpoint ahead":       {`UPDATE group_checkpoints SET feed_position = format('%1$s:%1$s:', ` + ahead + `)::pg_snapshot`, true},
		"a block checkpoint ahead": {`UPDATE block_checkpoints SET feed_position = format('%1$s:%1$s:', ` + ahead + `)::pg_snapshot`, true},
		"only a feed entry ahead":  {`UPDATE log_txns SET xact = ` + ahead + ` WHERE end_offset = 1`, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCheckpointed(t)
			c.exec(`INSERT INTO block_checkpoints VALUES ($1, 'basis', pg_current_snapshot(), 4, 4, now())`, c.queue)
			c.exec(writeEntrySQL, c.p[:1])
			c.exec(test.change)
			simulateCrash(t, c.db)
			if _, checked := c.scan(func() {}); checked >= len(c.p) != test.foreign {
				t.Errorf("the scan checked %d of %d partitions", checked, len(c.p))
			}
			c.exec(writeEntrySQL, c.p[1:2])
			c.want(c.p[:2]...)
			got := query[[]bool](t, c.pool, `SELECT ARRAY[basis <> 'basis', pg_snapshot_xmax(feed_position) <= pg_current_xact_id()] FROM block_checkpoints`)
			if got[0] != test.foreign || !got[1] {
				t.Errorf("all blocks are visited again: %v; their checkpoint has this server's ids: %v", got[0], got[1])
			}
		})
	}
}
