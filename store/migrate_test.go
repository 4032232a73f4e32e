package store_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/store"
	"queenmq/store/storetest"
)

func TestOpenRefusesSchemaThatIsNotMigrated(t *testing.T) {
	t.Parallel()
	_, err := store.Open(context.Background(), storetest.NewSchema(t))
	if !errors.Is(err, store.ErrNotMigrated) {
		t.Errorf("Open: %v, want ErrNotMigrated", err)
	}
}

func exec(t *testing.T, pool *pgxpool.Pool, sql string, args ...any) {
	t.Helper()
	if _, err := pool.Exec(t.Context(), storetest.SQL(sql), args...); err != nil {
		t.Fatal(err)
	}
}

// query returns the one value of a query.
func query[T any](t *testing.T, pool *pgxpool.Pool, sql string, args ...any) (v T) {
	t.Helper()
	if err := pool.QueryRow(t.Context(), storetest.SQL(sql), args...).Scan(&v); err != nil {
		t.Fatal(err)
	}
	return v
}

func TestMigrateRefusesNewerSchema(t *testing.T) {
	t.Parallel()
	cfg := storetest.IsolatedConfig(t)
	pool := storetest.Pool(t, storetest.OpenConfig(t, cfg))
	exec(t, pool, `UPDATE schema_version SET version = version + 1; UPDATE cluster SET min_schema_version = (SELECT version FROM schema_version)`)
	if err := store.Migrate(t.Context(), cfg); !errors.Is(err, store.ErrNewerSchema) {
		t.Errorf("Migrate: %v, want ErrNewerSchema", err)
	}
}

func TestMigrateRefusesChangedText(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"0001_log", store.InstalledName("append")} {
		db := storetest.Isolated(t)
		exec(t, storetest.Pool(t, db), `UPDATE schema_files SET checksum = 'another' WHERE name = $1`, name)
		if err := store.Migrate(t.Context(), db.Config()); !errors.Is(err, store.ErrChangedText) || !strings.Contains(err.Error(), "keep the schema") {
			t.Errorf("%s with different contents: %v, want ErrChangedText with advice that keeps the data", name, err)
		}
	}
}

// shippedMigrations returns the names of this binary's migrations, in order.
func shippedMigrations(t *testing.T) []string {
	t.Helper()
	names, err := fs.Glob(store.MigrationFiles, "schema/*.sql")
	if err != nil {
		t.Fatal(err)
	}
	for i, name := range names {
		names[i] = strings.TrimSuffix(path.Base(name), ".sql")
	}
	return names
}

// nextMigration prefixes name with the first unused migration number.
func nextMigration(t *testing.T, name string) string {
	t.Helper()
	return fmt.Sprintf("%04d_%s", len(shippedMigrations(t))+1, name)
}

// layered returns the shipped migrations and one more.
func layered(t *testing.T, name, text string) fs.FS {
	t.Helper()
	files := fstest.MapFS{"schema/" + nextMigration(t, name) + ".sql": {Data: []byte(text)}}
	names, err := fs.Glob(store.MigrationFiles, "schema/*.sql")
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range names {
		data, err := fs.ReadFile(store.MigrationFiles, n)
		if err != nil {
			t.Fatal(err)
		}
		files[n] = &fstest.MapFile{Data: data}
	}
	return files
}
