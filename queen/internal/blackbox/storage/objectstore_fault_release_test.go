//go:build release

package storage_test

import (
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/task"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestRestoredDumpChangesNothingUntilAdopted(t *testing.T) {
	t.Parallel()
	server := storetest.NewServer(t)
	cfg := server.Config(t, func(*store.Config) {})
	source := openOn(t, storetest.OpenConfig(t, cfg), t.TempDir(), true)
	source.push(10, "a")
	source.Exec(`CREATE DATABASE staging`)
	dump := server.Run(t, nil, "pg_dump", "--exclude-table-data=*.brokers", "-d", cfg.URL)
	cfg.URL += " dbname=staging"
	server.Run(t, dump, "psql", "-v", "ON_ERROR_STOP=1", "-d", cfg.URL)

	staging := openOn(t, storetest.OpenConfig(t, cfg), source.dir, true)
	files := source.files()
	staging.push(10, "b")
	staging.Age()
	staging.Merge()
	staging.Want(staging.ids(), "[a b]")
	staging.DeleteBefore(2)
	staging.Exec(`UPDATE objects SET busy_until = '2020-01-01', delete_at = delete_at - interval '1 day'`)
	staging.Want(staging.Objects.CollectOnce(t.Context(), enginetest.AnyPartition), task.ErrSkipped)
	staging.Want(staging.files(), files)
	source.Want(source.ids(), "[a]")

	staging.Must(staging.DB.AdoptObjectStore(t.Context(), staging.Store))
	source.Want(source.Objects.Check(t.Context()), store.ErrStoreNotOwned)
	staging.collect()
	staging.Want(staging.files(), "[]")
	staging.push(10, "c")
	staging.Want(staging.Rows(), "2*")
}
