//go:build release

package store_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"queenmq/store"
	"queenmq/store/storetest"
)

func TestInterruptedUpgradeIsNoDamage(t *testing.T) {
	t.Parallel()
	cfg := storetest.NewSchema(t)
	migrateToVersion(t, cfg, poolIn(t, cfg.URL, cfg.Schema), 69)
	if err := <-startMigration(t, cfg, `SELECT 1 / 0`); !strings.Contains(fmt.Sprint(err), "division by zero") {
		t.Fatalf("the last migration: %v", err)
	}
	if pool := poolIn(t, cfg.URL, cfg.Schema); query[int](t, pool, `WITH d AS (DELETE FROM schema_files WHERE name ~ '^0076_' RETURNING 1) SELECT count(*) FROM d`) != 1 {
		t.Error("the migration that drops objects was not recorded")
	}
	d, err := store.Diagnose(t.Context(), cfg) // as if the upgrade had ended just before that record
	if err != nil {
		t.Fatal(err)
	}
	if !errors.Is(d.SchemaErr, store.ErrNotMigrated) || errors.Is(d.SchemaErr, store.ErrSchemaDamaged) {
		t.Errorf("Diagnose: %v, want only ErrNotMigrated", d.SchemaErr)
	}
}

func TestAnEarlierGrantOfCompleteCoversResults(t *testing.T) {
	t.Parallel()
	cfg := storetest.NewSchema(t)
	pool := poolIn(t, cfg.URL, cfg.Schema)
	migrateToVersion(t, cfg, pool, 80) // release 0.7.0
	worker, other := newRole(t, pool, cfg.Schema+"_worker"), newRole(t, pool, cfg.Schema+"_other")
	exec(t, pool, `SELECT grant_complete('`+worker+`')`)
	if err := store.Migrate(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}
	for role, want := range map[string]bool{worker: true, other: false} {
		var got bool
		err := pool.QueryRow(t.Context(), `SELECT has_function_privilege($1, 'complete(text, bigint, bigint, anycompatible)', 'EXECUTE')`, role).Scan(&got)
		if err != nil || got != want {
			t.Errorf("%s may store a result: %t, %v", role, got, err)
		}
	}
}
