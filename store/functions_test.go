//go:build long

package store_test

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgconn"

	"queenmq/store"
	"queenmq/store/internal/sqlfunc"
	"queenmq/store/storetest"
)

// migrateEdited migrates as a build in which one function was edited, and returns that build's functions.
func migrateEdited(t *testing.T, cfg store.Config, function, old, replacement string) sqlfunc.Set {
	t.Helper()
	sources := store.FunctionSources()
	if !strings.Contains(sources[function], old) {
		t.Fatalf("%s has no %q any more", function, old)
	}
	sources[function] = strings.Replace(sources[function], old, replacement, 1)
	conn, err := poolIn(t, cfg.URL, cfg.Schema).Acquire(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Release()
	defer func() { _ = conn.Conn().Close(t.Context()) }() // releases the migration lock
	cfg.Log = slog.New(slog.DiscardHandler)
	set := sqlfunc.New(sources)
	if err := store.MigrateOn(t.Context(), conn.Conn(), cfg, store.MigrationFiles, store.FunctionsOf(set)); err != nil {
		t.Fatal(err)
	}
	return set
}

func TestAnEditReachesOnlyItsBuildAndErrorsNameItsLine(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	pool := storetest.Pool(t, db)
	edited := migrateEdited(t, db.Config(), "call_begin", "\nBEGIN", "\nBEGIN RAISE 'edited';")
	const caller = `SELECT group_pause(gen_random_uuid(), 1, 'g', true)`
	exec(t, pool, caller)

	above, _, _ := strings.Cut(store.FunctionSources()["call_begin"], "\nBEGIN")
	want := fmt.Sprintf("function %s(uuid) line %d at RAISE", edited.Name("call_begin"), strings.Count(above, "\n")+2)
	_, err := pool.Exec(t.Context(), edited.Resolve(caller))
	if pe, ok := errors.AsType[*pgconn.PgError](err); !ok || !strings.Contains(pe.Where, want) {
		t.Errorf("the edited build got %#v, want an error in %s", err, want)
	}
}

func TestLagViewCallsTheNewestBuild(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	pool := storetest.Pool(t, db)
	if err := commit(t.Context(), db, partitions(t, db, "q", 1)[0], 0); err != nil {
		t.Fatal(err)
	}
	want := func(when string, lag int) {
		t.Helper()
		if got := query[int](t, pool, `SELECT lag FROM consumer_lag`); got != lag {
			t.Errorf("%s, the lag is %d, want %d", when, got, lag)
		}
	}
	name := migrateEdited(t, db.Config(), "group_lag", "ELSE l.pending END", "ELSE 7::bigint END").Name("group_lag")
	want("after an upgrade", 7)
	if err := store.Migrate(t.Context(), db.Config()); err != nil {
		t.Fatal(err)
	}
	want("after going back within one schema version", 0)
	exec(t, pool, `UPDATE schema_files SET schema_version = schema_version + 1 WHERE name = $1`, name)
	want("beside a build with a newer schema", 7)
	exec(t, pool, `DROP FUNCTION `+name)
	want("without that build's function", 0)
	installReleasedFunctions(t, pool)
	exec(t, pool, `DELETE FROM schema_files WHERE name ~ '^group_lag'; INSERT INTO schema_files VALUES ('group_lag_4', '')`)
	want("between the migrations and the functions of an upgrade from 0.5.0", 0)
}

func TestFunctionsStayWhileTheirBuildCanStart(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	pool, later := storetest.Pool(t, db), db.Config().WithExtraLevels(1)
	if _, err := db.Register(t.Context(), broker(), 3, uuid.Nil); err != nil {
		t.Fatal(err)
	}
	// These are recorded as release 0.5.0 records its functions.
	exec(t, pool, `CREATE FUNCTION released_1() RETURNS integer RETURN 1; CREATE FUNCTION in_view_1() RETURNS integer RETURN 1;
		CREATE VIEW users_view AS SELECT in_view_1(); INSERT INTO schema_files (name, checksum) VALUES ('released_1', ''), ('in_view_1', '')`)
	const (
		aDayLater = `UPDATE schema_files SET used_at = used_at - interval '1 day'`
		left      = `SELECT string_agg(regexp_replace(name, '_[^_]+$', '') || CASE WHEN to_regproc(name) IS NULL THEN ' (missing)' ELSE '' END, ' ' ORDER BY name)
		               FROM schema_files WHERE name ~ '^(released|in_view|kv_purge)_'`
	)
	for _, step := range []struct{ when, sql, want string }{
		{"soon after 0.5.0 was excluded", `UPDATE schema_files SET used_at = now()`, "in_view kv_purge kv_purge released"},
		{"long after that, with no broker running", aDayLater + `; UPDATE brokers SET heartbeat_at = now() - interval '1 day'`, "in_view kv_purge kv_purge"},
		{"beside an outdated broker", fmt.Sprint(`UPDATE brokers SET heartbeat_at = now(); UPDATE cluster SET feature_level = `, store.NewestFeatureLevel+1), "in_view kv_purge kv_purge"},
		{"without it", `DELETE FROM brokers; DROP VIEW users_view`, "kv_purge"},
	} {
		exec(t, pool, step.sql)
		migrateEdited(t, later, "kv_purge", "\nBEGIN", "\nBEGIN -- edited")
		if got := query[string](t, pool, left); got != step.want {
			t.Errorf("%s, the functions are %q, want %q", step.when, got, step.want)
		}
	}
	if query[bool](t, pool, `SELECT EXISTS (SELECT FROM pg_proc WHERE proname = ANY ($1))`, append(store.FunctionNames(), "released_1")) {
		t.Error("an obsolete function is still installed")
	}
}

func TestSchemaOfAnotherBuildIsNotMigrated(t *testing.T) {
	t.Parallel()
	cfg := storetest.NewSchema(t)
	migrateEdited(t, cfg, "kv_purge", "\nBEGIN", "\nBEGIN -- edited")
	if _, err := store.Open(t.Context(), cfg); !errors.Is(err, store.ErrNotMigrated) {
		t.Errorf("Open: %v, want ErrNotMigrated", err)
	}
	d, err := store.Diagnose(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	if !errors.Is(d.SchemaErr, store.ErrNotMigrated) || errors.Is(d.SchemaErr, store.ErrSchemaDamaged) {
		t.Errorf("Diagnose: %v, want only ErrNotMigrated", d.SchemaErr)
	}
}

// The view looks its function up for each queue.
func TestLagViewReadsOnlyItsOwnRowsOfTheInstalledFunctions(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	pool := storetest.Pool(t, db)
	partitions(t, db, "q", 1)
	exec(t, pool, `ANALYZE schema_files`)
	exec(t, pool, `DO $$
		DECLARE
			c_read CONSTANT text := 'SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_xact_user_tables WHERE relid = ''schema_files''::regclass';
			v_before bigint;
			v_after bigint;
		BEGIN
			EXECUTE c_read INTO v_before;
			PERFORM FROM consumer_lag;
			EXECUTE c_read INTO v_after;
			ASSERT v_after - v_before = 1, format('the view read %s rows of schema_files', v_after - v_before);
		END $$`)
}
