//go:build long

package store_test

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/store"
	"queenmq/store/storetest"
)

// poolIn connects with the search path set to a schema that need not exist.
func poolIn(t *testing.T, url, schema string) *pgxpool.Pool {
	t.Helper()
	pc, err := pgxpool.ParseConfig(url)
	if err != nil {
		t.Fatal(err)
	}
	pc.ConnConfig.RuntimeParams["search_path"] = pgx.Identifier{schema}.Sanitize()
	pool, err := pgxpool.NewWithConfig(t.Context(), pc)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(pool.Close)
	return pool
}

func TestSchemaSharedWithAnApplication(t *testing.T) {
	t.Parallel()
	cfg := storetest.NewSchema(t)
	cfg.Log = slog.New(slog.DiscardHandler)
	exec(t, poolIn(t, cfg.URL, cfg.Schema), fmt.Sprintf(`CREATE ROLE %[1]s LOGIN; CREATE SCHEMA AUTHORIZATION %[1]s`, cfg.Schema))
	cfg.URL += " user=" + cfg.Schema
	app := poolIn(t, cfg.URL, cfg.Schema)
	exec(t, app, `CREATE TABLE users AS SELECT 7 AS id; CREATE FUNCTION total_1() RETURNS integer RETURN 1`)

	const state = `SELECT string_agg(relname || xmin::text, ' ' ORDER BY oid) FROM pg_class WHERE relnamespace = current_schema()::regnamespace`
	for _, c := range []struct{ kind, name, definition string }{
		{"TABLE", "schema_version", "AS SELECT 0 AS version"},
		{"TABLE", "schema_files", "(path text)"},
		{"VIEW", "objects", "AS SELECT 1"},
		{"TABLE", "object_store_copy", "()"},
		{"TYPE", "acls", "AS ENUM ()"},
		{"INDEX", "queues_name", "ON users (id)"},
		{"SEQUENCE", "queues_id_seq", ""},
		{"FUNCTION", storetest.SQL("ack()"), "RETURNS integer RETURN 1"},
		{"FUNCTION", "broker_feature_level()", "RETURNS integer RETURN 1"},
	} {
		exec(t, app, fmt.Sprintln("CREATE", c.kind, c.name, c.definition))
		before := query[string](t, app, state)
		if err := store.Migrate(t.Context(), cfg); !errors.Is(err, store.ErrNameConflict) || !strings.Contains(err.Error(), "("+c.name+")") {
			t.Fatalf("Migrate beside %s: %v", c.name, err)
		}
		if d, err := store.Diagnose(t.Context(), cfg); err != nil || !errors.Is(d.SchemaErr, store.ErrNameConflict) {
			t.Errorf("Diagnose beside %s: %+v, %v", c.name, d, err)
		}
		if after := query[string](t, app, state); after != before {
			t.Errorf("the schema changed from %s to %s", before, after)
		}
		exec(t, app, fmt.Sprintln("DROP", c.kind, c.name))
	}
	for range 2 {
		if err := store.Migrate(t.Context(), cfg); err != nil {
			t.Fatal(err)
		}
	}
	conn, err := app.Acquire(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Release()
	upgrade := layered(t, "total", "CREATE OR REPLACE FUNCTION total_1() RETURNS integer RETURN 2;")
	if err := store.MigrateOn(t.Context(), conn.Conn(), cfg, upgrade, store.FunctionFiles); !errors.Is(err, store.ErrNameConflict) {
		t.Errorf("an upgrade that would replace the application's function: %v", err)
	}
	if got := query[int](t, app, `SELECT id + total_1() FROM users`); got != 8 {
		t.Errorf("the application reads %d, want 8", got)
	}
}

func TestTwoInstallationsInOneDatabase(t *testing.T) {
	t.Parallel()
	plain := newLedger(t, 60, 1)
	cfg := plain.db.Config()
	cfg.Schema += `.Odd "é", '$$;\`
	cfg.URL += " pool_max_conns=1 keepalives=1 default_query_exec_mode=simple_protocol SEARCH_PATH=" + plain.db.Config().Schema
	if err := store.Migrate(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}
	odd := &ledger{t: t, db: storetest.OpenConfig(t, cfg), pool: poolIn(t, plain.db.Config().URL, cfg.Schema), parts: make([]int64, 1)}
	odd.exec(`INSERT INTO queues (name, fixed, partitions, dedup_window_seconds) VALUES ('q', false, 1, 60)`)
	odd.scan(`INSERT INTO log_partitions (queue_id, number, name) SELECT id, 0, '0' FROM queues RETURNING id`, nil, &odd.parts[0])
	for _, l := range []*ledger{plain, odd} {
		if _, err := l.db.Register(t.Context(), broker(), 1, uuid.Nil); err != nil {
			t.Error(err)
		}
		l.append(l.db, l.segment(0, 60, 1))
		if n := query[int](t, l.pool, `SELECT count(*) FROM log_segments`); n != 1 {
			t.Errorf("%d segments, want the same id stored once in each installation", n)
		}
		if found, err := store.Installations(t.Context(), cfg); !slices.Contains(found, l.db.Config().Schema) {
			t.Errorf("installations: %q, %v", found, err)
		}
	}
	if plain.db.Incarnation().ClusterID == odd.db.Incarnation().ClusterID {
		t.Error("the cluster IDs are equal, so the installations could share an object store")
	}
	cfg.Schema = "$user"
	if err := store.Migrate(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), "role's schema") {
		t.Errorf("Migrate of $user: %v", err)
	}
}
