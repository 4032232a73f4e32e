//go:build long

package bench

import (
	"errors"
	"testing"

	"queenmq/store/storetest"
)

func TestRunInASharedSchemaDropsOnlyItsOwnTables(t *testing.T) {
	t.Parallel()
	ctx, cfg := t.Context(), storetest.NewSchema(t)
	admin := openDatabase(t, cfg.URL, "admin").conn
	defer admin.Close(ctx)
	if _, err := admin.Exec(ctx, "CREATE ROLE "+cfg.Schema+" LOGIN; CREATE SCHEMA AUTHORIZATION "+cfg.Schema+
		" CREATE TABLE baseline () CREATE TABLE queen_bench_notes () CREATE TABLE queen_bench_0000dead_rows ()"); err != nil {
		t.Fatal(err)
	}
	db := openDatabase(t, cfg.URL+" keepalives=1 user="+cfg.Schema, "0123abcd")
	baseline, rows := &Baseline{DB: db, Connections: 1, Row: 1024}, &Rows{DB: db}
	if err := errors.Join(db.UseSchema(ctx, cfg.Schema), baseline.Prepare(ctx), rows.Prepare(ctx)); err != nil {
		t.Fatal(err)
	}
	_, verified := baseline.Verify(ctx)
	if err := errors.Join(verified, baseline.Close(ctx), db.Close(ctx)); err != nil {
		t.Fatal(err)
	}
	var left string
	err := admin.QueryRow(ctx, `SELECT string_agg(tablename, ' ' ORDER BY tablename) FROM pg_tables WHERE schemaname = $1`, cfg.Schema).Scan(&left)
	if err != nil || left != "baseline queen_bench_notes" {
		t.Errorf("tables left: %q, %v", left, err)
	}
}
