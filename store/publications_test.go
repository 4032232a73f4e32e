//go:build release

package store_test

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"queenmq/store"
	"queenmq/store/storetest"
)

func TestAMigrationSparesALogicalReplica(t *testing.T) {
	t.Parallel()
	s := storetest.NewServer(t, "wal_level=logical", "fsync=off")
	admin := poolIn(t, s.URL, "public")
	exec(t, admin, `CREATE DATABASE other`)
	exec(t, poolIn(t, s.URL+" dbname=other", "public"), `SELECT pg_create_logical_replication_slot('elsewhere', 'pgoutput'), pg_create_physical_replication_slot('standby')`)
	exec(t, admin, `CREATE ROLE queen LOGIN; GRANT CREATE ON DATABASE postgres TO queen; CREATE SCHEMA shared AUTHORIZATION queen;
		CREATE TABLE orders (); CREATE PUBLICATION outbox FOR TABLE orders; CREATE PUBLICATION "all of ""it""" FOR ALL TABLES`)
	var log strings.Builder
	cfg := store.Config{URL: s.URL + " user=queen", UnsafeDatabase: true, Log: slog.New(slog.NewTextHandler(&log, nil))}
	install := func(what, schema string) {
		t.Helper()
		log.Reset()
		cfg.Schema = schema
		if err := store.Migrate(t.Context(), cfg); err != nil || !strings.Contains(log.String(), "adds tables or columns to a publication") {
			t.Fatalf("%s: %v, with the log\n%s", what, err, &log)
		}
	}
	refused := func(schema, publication string) (fix string) {
		t.Helper()
		cfg.Schema = schema
		d, err := store.Diagnose(t.Context(), cfg)
		if err != nil || len(d.Publications) != 1 || d.Publications[0].Name != publication {
			t.Fatalf("Diagnose: %+v, %v", d, err)
		}
		const objects = `SELECT (SELECT count(*) FROM pg_namespace) + (SELECT count(*) FROM pg_class)`
		before := query[int](t, admin, objects)
		err = store.Migrate(t.Context(), cfg)
		for _, text := range []string{fmt.Sprintf("[%q]", publication), `["replica"]`, "--allow-publications"} {
			if !strings.Contains(fmt.Sprint(err), text) || errors.Is(err, store.ErrUnavailable) || query[int](t, admin, objects) != before {
				t.Fatalf("Migrate: %v; want %s, and no new object", err, text)
			}
		}
		_, fix = d.Publications[0].Warning(schema)
		_, fix, _ = strings.Cut(fix, "run: ")
		return strings.ReplaceAll(fix, "your_tables", "orders")
	}

	install("a database without a logical slot", "early")
	exec(t, admin, `SELECT pg_create_logical_replication_slot('replica', 'pgoutput')`)
	if err := store.Migrate(t.Context(), cfg); err != nil {
		t.Errorf("a start without a migration: %v", err)
	}
	fix := refused("queen", `all of "it"`)

	cfg.Schema = "upgraded"
	allowed := cfg
	allowed.AllowPublications = true
	migrateToVersion(t, allowed, poolIn(t, cfg.URL, cfg.Schema), 69)
	refused(cfg.Schema, `all of "it"`)
	if version := query[int](t, admin, `SELECT version FROM upgraded.schema_version`); version != 69 {
		t.Errorf("the refused upgrade has reached version %d", version)
	}
	cfg.AllowPublications = true
	install("an upgrade", cfg.Schema)
	cfg.AllowPublications = false
	if got := log.String(); !strings.Contains(got, "table group_skips") || !strings.Contains(got, "column broker_endpoints.failing_tasks") || strings.Contains(got, "table queues") {
		t.Errorf("the upgrade logged %s", got)
	}

	exec(t, admin, `REVOKE SELECT ON pg_replication_slots FROM PUBLIC`)
	install("a server that hides its slots", "blind")
	exec(t, admin, `GRANT SELECT ON pg_replication_slots TO PUBLIC; `+fix)
	if query[int](t, admin, `SELECT current_setting('server_version_num')::int`) >= 150000 {
		exec(t, admin, `CREATE PUBLICATION one_schema FOR TABLES IN SCHEMA shared; CREATE PUBLICATION another FOR TABLES IN SCHEMA public`)
		refused("shared", "one_schema")
		exec(t, admin, `REVOKE SELECT ON pg_publication_tables FROM PUBLIC`)
	}
	log.Reset()
	cfg.Schema = "shared"
	if err := store.Migrate(t.Context(), cfg); err != nil || strings.Contains(log.String(), "publication") {
		t.Errorf("without a visible publication of the schema: %v, with the log\n%s", err, &log)
	}
}
