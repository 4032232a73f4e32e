//go:build long

package store_test

import (
	"context"
	"fmt"
	"io/fs"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/compat/testkit/poll"
	"queenmq/store"
	"queenmq/store/storetest"
)

// migrateAsThePreviousRelease creates the schema of the previous release, with one function of its own.
func migrateAsThePreviousRelease(t *testing.T, cfg store.Config, pool *pgxpool.Pool) {
	t.Helper()
	migrateToVersion(t, cfg, pool, store.PreviousSchemaVersion)
	exec(t, pool, `UPDATE cluster SET min_schema_version = 80, feature_level = 7; CREATE FUNCTION previous_5f3a09c1() RETURNS integer RETURN 1`)
	exec(t, pool, `INSERT INTO schema_files (name, checksum, schema_version, feature_level) VALUES ('previous_5f3a09c1', '', $1, 8)`, store.PreviousSchemaVersion)
}

// migrateToVersion applies the first migrations, and installs no functions.
func migrateToVersion(t *testing.T, cfg store.Config, pool *pgxpool.Pool, version int) {
	t.Helper()
	files := fstest.MapFS{}
	for _, name := range shippedMigrations(t)[:version] {
		text, err := fs.ReadFile(store.MigrationFiles, "schema/"+name+".sql")
		if err != nil {
			t.Fatal(err)
		}
		files["schema/"+name+".sql"] = &fstest.MapFile{Data: text}
	}
	conn, err := pool.Acquire(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Release()
	defer func() { _ = conn.Conn().Close(t.Context()) }() // releases the migration lock
	cfg.Log = slog.New(slog.DiscardHandler)
	if err := store.MigrateOn(t.Context(), conn.Conn(), cfg, files, nil); err != nil {
		t.Fatal(err)
	}
}

// sendHeartbeats renews the heartbeat of a row of brokers until it is stopped.
func sendHeartbeats(t *testing.T, pool *pgxpool.Pool, id int) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ; ctx.Err() == nil; <-time.After(50 * time.Millisecond) {
			_, _ = pool.Exec(context.WithoutCancel(ctx), `UPDATE brokers SET heartbeat_at = clock_timestamp() WHERE id = $1`, id) // a migration may hold the table
		}
	})
	return func() { cancel(); running.Wait() }
}

func TestMigrationExcludesOlderReleases(t *testing.T) {
	t.Parallel()
	cfg := storetest.NewSchema(t)
	pool := poolIn(t, cfg.URL, cfg.Schema)
	exec(t, pool, fmt.Sprintf(`CREATE SCHEMA IF NOT EXISTS %s; ALTER SCHEMA %[1]s OWNER TO %s`, cfg.Schema, newRole(t, pool, cfg.Schema)))
	cfg.URL += " user=" + cfg.Schema
	owner := poolIn(t, cfg.URL, cfg.Schema)
	migrateAsThePreviousRelease(t, cfg, owner)
	installReleasedFunctions(t, owner)
	exec(t, pool, `ALTER FUNCTION standby_wait_1 OWNER TO CURRENT_USER`) // a superuser has installed this one
	exec(t, pool, `INSERT INTO schema_files (name, checksum) SELECT proname, '' FROM pg_proc
		            WHERE pronamespace = current_schema()::regnamespace AND proname ~ '_[0-9]$';
		INSERT INTO brokers (id, instance, host, port, peer_addr, version, functions) VALUES
		    (1, gen_random_uuid(), 'previous', 1, '', '0.8.0', '{previous_5f3a09c1}'),
		    (2, gen_random_uuid(), 'running', 2, '', '0.5.0', '{append_1}'),
		    (3, gen_random_uuid(), 'killed', 3, '', '0.5.0', '{append_1}')`)
	defer sendHeartbeats(t, pool, 1)()
	const state = `SELECT concat_ws(' ', (TABLE schema_version), min_schema_version, feature_level) FROM cluster`

	stop := sendHeartbeats(t, pool, 2)
	err := store.Migrate(t.Context(), cfg)
	stop()
	if want := `migrate: broker 2 at running:2 runs version "0.5.0", but only 0.8.0`; !strings.HasPrefix(fmt.Sprint(err), want) {
		t.Errorf("beside an older broker: %v, want %s", err, want)
	}
	if got := query[string](t, pool, state); got != "108 80 7" {
		t.Fatalf("the refusal left the versions %s", got)
	}
	exec(t, pool, `SELECT standby_wait_1()`)

	instances := query[[]string](t, pool, `SELECT array_agg(instance::text) FROM brokers`)
	if err := store.Migrate(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}
	if got := query[[]int](t, pool, `SELECT array_agg(id) FROM brokers WHERE instance::text = ANY ($1)`, instances); fmt.Sprint(got) != "[1]" {
		t.Errorf("the brokers %v can still send heartbeats, want only the previous release's", got)
	}
	if got, want := query[string](t, pool, state), fmt.Sprint(len(shippedMigrations(t)), " 108 8"); got != want {
		t.Errorf("the versions are %s, want %s", got, want)
	}
	exec(t, pool, `SELECT previous_5f3a09c1()`)
	calls := query[[]string](t, pool, `SELECT array_agg(format('SELECT %s(%s)', proname,
		(SELECT string_agg('NULL::' || a::regtype, ', ') FROM unnest(proargtypes::oid[]) a)))
		FROM pg_proc WHERE pronamespace = current_schema()::regnamespace AND proname ~ '_[0-9]$'`)
	for _, call := range append([]string{`SELECT standby_wait_1()`}, calls...) {
		if _, err := pool.Exec(t.Context(), call); !strings.HasSuffix(fmt.Sprint(err), "upgrade this broker (SQLSTATE 55006)") {
			t.Fatalf("%s: %v, want the error of an outdated broker", call, err)
		}
	}
}

// A frozen broker must not resume on a schema from which a migration has dropped what it needs.
func TestInterruptedUpgradeHasExcludedOlderReleases(t *testing.T) {
	t.Parallel()
	cfg := storetest.NewSchema(t)
	pool := poolIn(t, cfg.URL, cfg.Schema)
	migrateToVersion(t, cfg, pool, 69)
	exec(t, pool, `DROP FUNCTION abandon_checkpoints`) // so that migration 76 fails
	if err := store.Migrate(t.Context(), cfg); err == nil {
		t.Fatal("the migration succeeded")
	}
	if got := query[string](t, pool, `SELECT concat_ws(' ', (TABLE schema_version), min_schema_version) FROM cluster`); got != "75 108" {
		t.Errorf("the schema version and the required version are %s, want 75 108", got)
	}
}

// An application may always have a transaction open in which it has pushed or scheduled.
func TestUpgradePassesTheOpenTransactionOfAnApplication(t *testing.T) {
	t.Parallel()
	cfg := storetest.NewSchema(t)
	pool := poolIn(t, cfg.URL, cfg.Schema)
	migrateAsThePreviousRelease(t, cfg, pool)
	done := make(chan error, 1)
	_, commit := openTransaction(t, pool, `SELECT push('q', '1'), schedule('q', gen_random_uuid(), '1', now())`)
	go func() { done <- store.Migrate(t.Context(), cfg) }()
	poll.Until(t, "the upgrade ends", func() bool { // each transaction begins before the previous one commits
		_, next := openTransaction(t, pool, `SET LOCAL lock_timeout = '5s'; SELECT push('q', '1'), schedule('q', gen_random_uuid(), '1', now())`)
		commit()
		commit = next
		return len(done) > 0
	})
	commit()
	if err := <-done; err != nil {
		t.Error(err)
	}
}

func TestRestrictedRoleIsSentToTheOwnerOfTheTables(t *testing.T) {
	t.Parallel()
	cfg := storetest.NewSchema(t)
	pool := poolIn(t, cfg.URL, cfg.Schema)
	migrateAsThePreviousRelease(t, cfg, pool)
	role := newRole(t, pool, cfg.Schema)
	exec(t, pool, fmt.Sprintf(`GRANT USAGE ON SCHEMA %s TO %s; GRANT SELECT ON ALL TABLES IN SCHEMA %[1]s TO %[2]s;
		ALTER TABLE schema_files OWNER TO pg_monitor`, cfg.Schema, role))
	cfg.URL += " user=" + role
	if err := store.Migrate(t.Context(), cfg); !strings.Contains(fmt.Sprint(err), `run queen migrate as role "pg_monitor"`) {
		t.Errorf("got %v, want the owner of the tables", err)
	}
}

// newRole creates a role that can log in, for the rest of the test.
func newRole(t *testing.T, pool *pgxpool.Pool, name string) string {
	t.Helper()
	exec(t, pool, `CREATE ROLE `+name+` LOGIN`)
	t.Cleanup(func() {
		if _, err := pool.Exec(context.Background(), fmt.Sprintf(`DROP OWNED BY %s CASCADE; DROP ROLE %[1]s`, name)); err != nil {
			t.Error(err)
		}
	})
	return name
}
