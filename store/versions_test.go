//go:build long

package store_test

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/store"
	"queenmq/store/storetest"
)

func TestBrokerRestartsOnNewerCompatibleSchema(t *testing.T) {
	t.Parallel()
	cfg := storetest.IsolatedConfig(t)
	pool := storetest.Pool(t, storetest.OpenConfig(t, cfg))
	if err := <-startMigration(t, cfg, `CREATE TABLE more (); CREATE FUNCTION later_1() RETURNS integer RETURN 1;`); err != nil {
		t.Fatal(err)
	}
	exec(t, pool, `INSERT INTO schema_files VALUES ('later_1', 'x', now() - interval '1 day', 0, 0)`)
	exec(t, pool, `DROP FUNCTION `+store.InstalledName("kv_purge")) // the newer release no longer calls it
	if err := store.Migrate(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}
	db := storetest.OpenConfig(t, cfg)
	if err := errors.Join(db.SyncVersions(t.Context()), commit(t.Context(), db, partitions(t, db, "q", 1)[0], 1)); err != nil {
		t.Error(err)
	}
	if got, want := query[int](t, pool, `SELECT version FROM schema_version`), len(shippedMigrations(t))+1; got != want {
		t.Errorf("schema version is %d, want %d", got, want)
	}
	exec(t, pool, `SELECT later_1()`) // the newer release's functions stay
}

func TestOutdatedBrokerStopsAndCannotRestart(t *testing.T) {
	t.Parallel()
	for _, change := range []string{"min_schema_version = 9999", "feature_level = 9999"} {
		db := storetest.Isolated(t)
		p := partitions(t, db, "q", 1)[0]
		exec(t, storetest.Pool(t, db), `UPDATE cluster SET `+change)
		_, opened := store.Open(t.Context(), db.Config())
		for call, err := range map[string]error{
			"SyncVersions": db.SyncVersions(t.Context()), "Migrate": store.Migrate(t.Context(), db.Config()), "Open": opened,
		} {
			if !errors.Is(err, store.ErrNewerSchema) || errors.Is(err, store.ErrUnavailable) {
				t.Errorf("%s: %s: %v, want only ErrNewerSchema", change, call, err)
			}
		}
		wantUpgradeAdvice(t, change+": write", commit(t.Context(), db, p, 1))
	}
}

func TestOpenRefusesSchemaThatLacksAMigration(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	exec(t, storetest.Pool(t, db), `UPDATE schema_version SET version = version - 1`)
	if _, err := store.Open(t.Context(), db.Config()); !errors.Is(err, store.ErrNotMigrated) {
		t.Errorf("Open: %v, want ErrNotMigrated", err)
	}
}

func wantUpgradeAdvice(t *testing.T, call string, err error) {
	t.Helper()
	if !errors.Is(err, store.ErrUnavailable) || !strings.Contains(err.Error(), "upgrade this broker") {
		t.Errorf("%s: %v, want a retriable error that says to upgrade", call, err)
	}
}

// leveledBroker is a registered broker of this release or a later one.
type leveledBroker struct {
	*store.DB
	row store.BrokerRow
}

func joinWithLevels(t *testing.T, cfg store.Config, extra store.FeatureLevel) leveledBroker {
	t.Helper()
	b := leveledBroker{storetest.OpenConfig(t, cfg.WithExtraLevels(extra)), broker()}
	var err error
	b.row.ID, err = b.Register(t.Context(), b.row, int32(extra), uuid.Nil)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// wantLevel raises the level as far as it can, and expects one that is extra above this release's.
func (b leveledBroker) wantLevel(t *testing.T, extra store.FeatureLevel) {
	t.Helper()
	want := store.NewestFeatureLevel + extra
	for level := store.NewestFeatureLevel; level <= want+1; level++ {
		if raised, err := b.RaiseFeatureLevel(t.Context(), level); err != nil || raised != (level <= want) {
			t.Errorf("raising the level to %d: %v, %v", level, raised, err)
		}
	}
	if b.FeatureLevel() != want {
		t.Errorf("feature level is %d, want %d", b.FeatureLevel(), want)
	}
}

func TestOnlyARestoreLowersTheKnownFeatureLevel(t *testing.T) {
	t.Parallel()
	direct, ctx := storetest.Isolated(t), t.Context()
	const lower, higher = store.NewestFeatureLevel - 1, store.NewestFeatureLevel
	restore := func() { exec(t, storetest.Pool(t, direct), `UPDATE cluster SET feature_level = $1`, lower) }
	restore()
	var db *store.DB
	var overtake atomic.Bool
	db = storetest.Intercept(t, direct, func([]byte) bool {
		if overtake.Swap(false) { // while the response with the old level is in transit
			if raised, err := db.RaiseFeatureLevel(ctx, higher); err != nil || !raised {
				t.Errorf("RaiseFeatureLevel: %v, %v", raised, err)
			}
		}
		return true
	})
	syncTo := func(want store.FeatureLevel) {
		t.Helper()
		if err := db.SyncVersions(ctx); err != nil || db.FeatureLevel() != want {
			t.Fatalf("feature level is %d (%v), want %d", db.FeatureLevel(), err, want)
		}
	}
	syncTo(lower)
	overtake.Store(true)
	syncTo(higher)
	restore()
	syncTo(lower)
}

func TestFeatureLevelFollowsTheOldestBroker(t *testing.T) {
	t.Parallel()
	cfg := storetest.IsolatedConfig(t)
	brokers := []leveledBroker{joinWithLevels(t, cfg, 0), joinWithLevels(t, cfg, 1), joinWithLevels(t, cfg, 2)}
	for i, oldest := range brokers {
		brokers[2].wantLevel(t, store.FeatureLevel(i))
		if err := oldest.SyncVersions(t.Context()); err != nil || oldest.FeatureLevel() != store.NewestFeatureLevel+store.FeatureLevel(i) {
			t.Errorf("at level +%d, the oldest broker reads level %d, %v", i, oldest.FeatureLevel(), err)
		}
		if err := oldest.Unregister(t.Context(), oldest.row.ID, oldest.row.Instance); err != nil {
			t.Fatal(err)
		}
	}
}

// setUptime makes feature_level_use see a server that started an interval ago.
func setUptime(t *testing.T, pool *pgxpool.Pool, schema, interval string) {
	t.Helper()
	exec(t, pool, fmt.Sprintf(`CREATE OR REPLACE FUNCTION %[1]s.pg_postmaster_start_time() RETURNS timestamptz RETURN now() - interval '%[2]s';
		ALTER FUNCTION feature_level_use(integer, bigint) SET search_path = %[1]s, pg_catalog`, schema, interval))
}

func TestPausedBrokerIsRefusedOnceTheLevelRises(t *testing.T) {
	t.Parallel()
	cfg := storetest.IsolatedConfig(t)
	paused, newer := joinWithLevels(t, cfg, 0), joinWithLevels(t, cfg, 1)
	pool := storetest.Pool(t, newer.DB)
	silentFor := func(interval string) {
		exec(t, pool, `UPDATE brokers SET heartbeat_at = now() - $1::interval WHERE id = 0`, interval)
	}
	setUptime(t, pool, cfg.Schema, "1 day")
	silentFor("10 seconds")
	newer.wantLevel(t, 0)

	setUptime(t, pool, cfg.Schema, "10 seconds") // the database was down, not the broker
	silentFor("61 seconds")
	newer.wantLevel(t, 0)

	setUptime(t, pool, cfg.Schema, "1 day")
	newer.wantLevel(t, 1)
	_, err := paused.Heartbeat(t.Context(), paused.row.ID, paused.row.Instance)
	wantUpgradeAdvice(t, "Heartbeat", err)
	_, err = paused.Register(t.Context(), broker(), 7, uuid.Nil)
	wantUpgradeAdvice(t, "Register", err)
	if ok, err := newer.Heartbeat(t.Context(), newer.row.ID, newer.row.Instance); !ok || err != nil {
		t.Errorf("heartbeat of the newer broker: %v, %v", ok, err)
	}
}

func TestHeartbeatInFlightHoldsTheLevelBack(t *testing.T) {
	t.Parallel()
	cfg := storetest.IsolatedConfig(t)
	joinWithLevels(t, cfg, 0)
	newer := joinWithLevels(t, cfg, 1)
	pool := storetest.Pool(t, newer.DB)
	setUptime(t, pool, cfg.Schema, "1 day")
	exec(t, pool, `UPDATE brokers SET heartbeat_at = now() - interval '1 hour' WHERE id = 0`)
	pid, finish := openTransaction(t, pool, `UPDATE brokers SET heartbeat_at = now() WHERE id = 0`)
	done := make(chan struct{})
	go func() {
		defer close(done)
		newer.wantLevel(t, 0)
	}()
	awaitSession(t, pool, `$1 = ANY (pg_blocking_pids(pid))`, pid)
	finish()
	<-done
}

func TestLogTriggerNamesTheNewestFeatureLevel(t *testing.T) {
	t.Parallel()
	got := query[string](t, storetest.Pool(t, storetest.Isolated(t)),
		`SELECT pg_get_triggerdef(oid) FROM pg_trigger WHERE tgrelid = 'log_segments'::regclass AND tgname = 'refuse_outdated_broker'`)
	if want := fmt.Sprintf("IS DISTINCT FROM '%d'", store.NewestFeatureLevel); !strings.Contains(got, want) {
		t.Errorf("replace the trigger in a migration, so that its condition ends in %s:\n%s", want, got)
	}
}
