//go:build long

package store_test

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"queenmq/store"
	"queenmq/store/storetest"
)

func TestExpectedObjectsEqualTheCatalog(t *testing.T) {
	t.Parallel()
	pool := storetest.Pool(t, storetest.Isolated(t))
	// Without the bookkeeping, the internal functions, and the implicit indexes and sequences.
	names := query[[]string](t, pool, `SELECT array_agg(n::text) FROM (
		SELECT relname FROM pg_class c WHERE relnamespace = current_schema()::regnamespace AND relname NOT IN ('schema_files', 'schema_version')
		   AND NOT EXISTS (SELECT FROM pg_depend WHERE objid = c.oid AND deptype = 'i' AND relkind IN ('i', 'S'))
		UNION SELECT proname FROM pg_proc WHERE pronamespace = current_schema()::regnamespace AND proname NOT IN (SELECT name FROM schema_files)) o (n)`)
	rows, _ := pool.Query(t.Context(), store.StatementText("objects_list"), names)
	catalog, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		t.Fatal(err)
	}
	expected := slices.DeleteFunc(store.SchemaObjects(), func(label string) bool { return strings.Contains(label, " schema_files.") })
	for _, label := range slices.Concat(catalog, expected) {
		if exists, read := slices.Contains(catalog, label), slices.Contains(expected, label); exists != read {
			t.Errorf("%s: in the catalog %t, read from the migrations %t", label, exists, read)
		}
	}
}

func TestDroppedObjectsAreNamed(t *testing.T) {
	t.Parallel()
	for damage, want := range map[string]string{
		`DROP TABLE kv CASCADE`: "lacks table kv, index kv_expires",
		`DROP TABLE subscriptions CASCADE; CREATE TABLE subscriptions (id serial PRIMARY KEY)`: "column subscriptions.queue_id",
		`DROP TABLE cluster CASCADE`: "lacks table cluster",
		`DROP TABLE schema_files`:    "lacks table schema_files",
		`DROP TABLE schema_version`:  "schema_version",
		`DROP VIEW queue_info; DROP TRIGGER refuse_outdated_broker ON brokers`: "lacks trigger refuse_outdated_broker on brokers, view queue_info",
		`DROP FUNCTION ` + store.InstalledName("kv_purge"):                     "lacks function kv_purge",
	} {
		cfg := storetest.IsolatedConfig(t)
		exec(t, storetest.Pool(t, storetest.OpenConfig(t, cfg)), damage)
		d, err := store.Diagnose(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		repairable := strings.Contains(damage, "FUNCTION")
		if !errors.Is(d.SchemaErr, store.ErrSchemaDamaged) || !strings.Contains(d.SchemaErr.Error(), want) || errors.Is(d.SchemaErr, store.ErrNotMigrated) != repairable {
			t.Errorf("%s: got %v, want %q", damage, d.SchemaErr, want)
		}
		var log strings.Builder
		cfg.Log = slog.New(slog.NewTextHandler(&log, nil))
		if err := store.Migrate(t.Context(), cfg); strings.Contains(log.String(), want) == repairable && err == nil {
			t.Errorf("%s: Migrate logged %q", damage, &log)
		} else if errors.Is(err, store.ErrNameConflict) && strings.Contains(damage, "schema_files") {
			t.Errorf("%s: Migrate takes Queen's tables for those of another program: %v", damage, err)
		}
	}
}

func TestPublicationsOfQueensTablesAreFound(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	pool := storetest.Pool(t, db)
	exec(t, pool, `CREATE TABLE orders (); CREATE TABLE public.queues (); CREATE PUBLICATION app FOR TABLE orders, public.queues;
		CREATE PUBLICATION everything FOR ALL TABLES; CREATE PUBLICATION "my list" FOR TABLE orders, log_segments, cursors`)
	tables := query[int](t, pool, `SELECT count(*) - 1 FROM pg_tables WHERE schemaname = current_schema() AND tablename NOT IN ('epoch_marker', 'broker_beats')`) // they are unlogged
	want := []store.Publication{{Name: "everything", AllTables: true, Tables: tables}, {Name: "my list", Tables: 2}}
	if query[int](t, pool, `SELECT current_setting('server_version_num')::int`) >= 150000 {
		exec(t, pool, `CREATE PUBLICATION one_schema FOR TABLES IN SCHEMA CURRENT_SCHEMA`)
		want = append(want, store.Publication{Name: "one_schema", Tables: tables})
	}
	d, err := store.Diagnose(t.Context(), db.Config())
	if err != nil || !slices.Equal(d.Publications, want) {
		t.Fatalf("got %+v, %v; want %+v", d, err, want)
	}
	for i, p := range want {
		if got, err := db.Publications(t.Context()); err != nil || !slices.Equal(got, want[i:]) {
			t.Errorf("got %+v, %v; want %+v", got, err, want[i:])
		}
		_, fix := p.Warning(db.Config().Schema)
		_, sql, _ := strings.Cut(fix, "run: ")
		exec(t, pool, strings.ReplaceAll(sql, "your_tables", "orders"))
	}
	if got, err := db.Publications(t.Context()); err != nil || len(got) > 0 {
		t.Errorf("after the fixes: %+v, %v", got, err)
	}
}
