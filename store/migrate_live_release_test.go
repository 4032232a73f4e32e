//go:build release

package store_test

import (
	"errors"
	"log/slog"
	"testing"

	"queenmq/store"
	"queenmq/store/storetest"
)

func TestWaitingBrokerDoesNotDeadlockAConcurrentIndexBuild(t *testing.T) {
	t.Parallel()
	cfg := storetest.NewServer(t).Config(t, nil) // the build waits for every transaction in the database
	pool := storetest.Pool(t, storetest.OpenConfig(t, cfg))
	retries := make(retryLog, 1)
	cfg.Log = slog.New(slog.NewTextHandler(retries, nil))
	pid, finish := openTransaction(t, pool, `LOCK kv IN ROW EXCLUSIVE MODE`)
	built := startMigration(t, cfg, "---- tern: disable-tx ----\nCREATE INDEX CONCURRENTLY more ON kv (version);")
	awaitSession(t, pool, `$1 = ANY (pg_blocking_pids(pid)) AND query_start < now() - interval '0.3 s'`, pid)

	cfg.Application = "waiting"
	started := make(chan error, 1)
	go func() { started <- store.Migrate(t.Context(), cfg) }()
	awaitSession(t, pool, `application_name = 'queen/waiting' AND query LIKE '%advisory_lock%'`)
	finish()
	if err := errors.Join(<-built, <-started); err != nil {
		t.Fatal(err)
	}
	if len(retries) > 0 {
		t.Errorf("a lock conflict: %s", <-retries)
	}
	if !query[bool](t, pool, `SELECT indisvalid FROM pg_index WHERE indexrelid = 'more'::regclass`) {
		t.Error("the index is not valid")
	}
}

func TestMigrateUnderAPublicationOfAllTables(t *testing.T) {
	t.Parallel()
	existing := storetest.NewServer(t).Config(t, nil)
	pool := storetest.Pool(t, storetest.OpenConfig(t, existing))
	if got := query[[]string](t, pool, `SELECT array_agg(relname::text) FROM pg_class c
		WHERE relnamespace = current_schema()::regnamespace AND relkind = 'r' AND relreplident = 'd'
		  AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary)`); len(got) > 0 {
		t.Errorf("tables without a replica identity: %v", got)
	}
	exec(t, pool, `ALTER TABLE schema_version REPLICA IDENTITY DEFAULT; CREATE PUBLICATION p FOR ALL TABLES`)
	if err := <-startMigration(t, existing, `CREATE TABLE more ();`); err != nil {
		t.Errorf("existing installation: %v", err)
	}
	fresh := existing
	fresh.Schema = "fresh"
	if err := store.Migrate(t.Context(), fresh); err != nil {
		t.Errorf("new installation: %v", err)
	}
}
