package store_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"queenmq/store"
	"queenmq/store/storetest"
)

// Calls use the busy tables in any order. A migration that blocks one and then waits for another would
// wait for a call that it has blocked, and under load it would time out at each attempt.
func TestUnreleasedMigrationsBlockOneBusyTableEach(t *testing.T) {
	t.Parallel()
	const blocked = `SELECT ARRAY(SELECT DISTINCT c.relname::text FROM pg_locks l JOIN pg_class c ON c.oid = l.relation
		WHERE l.pid = pg_backend_pid() AND (
		      c.relname IN ('queues', 'subscriptions', 'log_partitions') AND l.mode IN ('ExclusiveLock', 'AccessExclusiveLock')
		   OR c.relname IN ('log_txns', 'log_segments', 'producers', 'cursors', 'leases', 'calls', 'share_partitions', 'share_progress', 'share_ranges')
		      AND l.mode IN ('ShareLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock')))`
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cfg := storetest.NewSchema(t)
	conn, err := pgx.Connect(t.Context(), cfg.URL)
	must(err)
	defer func() { must(conn.Close(t.Context())) }()
	_, err = conn.Exec(t.Context(), "CREATE SCHEMA "+cfg.Schema+"; SET search_path = "+cfg.Schema+"; CREATE TABLE schema_version AS SELECT 0 AS version;\n"+store.StatementText("files_create"))
	must(err)
	released, err := os.ReadFile("testdata/released.sha256")
	must(err)
	files, err := filepath.Glob("schema/*.sql")
	must(err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		must(err)
		if strings.Contains(string(text), "tern: disable-tx") {
			continue
		}
		var tables []string
		_, err = conn.Exec(t.Context(), "BEGIN;\n"+string(text))
		must(err)
		must(conn.QueryRow(t.Context(), blocked).Scan(&tables))
		_, err = conn.Exec(t.Context(), "COMMIT")
		must(err)
		if len(tables) > 1 && !strings.Contains(string(released), filepath.Base(file)) {
			t.Errorf("%s blocks %v; give each table a migration of its own", file, tables)
		}
	}
}
