//go:build long

package storage_test

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/store"
	"queenmq/store/objects"
	"queenmq/store/storetest"
)

// cluster is a broker on its own PostgreSQL server.
type cluster struct {
	fixture
	server *storetest.Server
}

func openCluster(t *testing.T, settings ...string) cluster {
	t.Helper()
	server := storetest.NewServer(t, settings...)
	return cluster{openOn(t, storetest.OpenConfig(t, server.Config(t, nil)), t.TempDir(), true), server}
}

// at starts a broker with the same schema and store on another database.
func (f fixture) at(url string) fixture {
	cfg := f.DB.Config()
	cfg.URL = url
	db := storetest.OpenConfig(f.T, cfg)
	enginetest.Query[int](f.T, db, `WITH gone AS (DELETE FROM brokers) SELECT 1`)
	return openOn(f.T, db, f.dir, true)
}

// renew runs rounds as if the delete delay passed between them.
func (f fixture) renew() {
	f.T.Helper()
	for range 2 {
		f.Must(f.DB.RenewObjectAuthority(f.T.Context(), f.Store, 0))
	}
}

func (f fixture) prune() error {
	ctx := f.T.Context()
	return f.DB.UnknownObjects(ctx, f.Store, func(o objects.Info) error { return f.DB.PruneObject(ctx, f.Store, o.Name) })
}

// await repeats a query until it has a row.
func (f fixture) await(from string) {
	f.T.Helper()
	poll.Until(f.T, "a row in "+from, func() bool { return f.Count(from) > 0 })
}

func TestPhysicalCopyCannotHarmItsSource(t *testing.T) {
	t.Parallel()
	source := openCluster(t)
	source.push(10, "a")
	source.DeleteBefore(1) // in the copy, nothing refers to the open file
	server := source.server.Standby(t, "copy")
	server.Promote(t)
	source.push(10, "b")
	source.Objects.Retire()
	source.push(10, "c") // in a file that the copy does not know
	files := source.files()

	staging := source.at(server.URL)
	staging.Want(errors.Is(staging.prune(), store.ErrNoAuthority), true)
	source.renew()
	staging.renew()
	staging.Objects.Retire()
	staging.push(10, "own")
	staging.Want(len(staging.files()), 3)
	staging.DeleteBefore(2)
	staging.collect()
	staging.Want(errors.Is(staging.prune(), store.ErrNoAuthority), true)
	staging.Want(staging.files(), files)
	deletion := staging.ObjectStore().Deletion
	staging.Want([]any{deletion.Authority, deletion.Lost, deletion.HeldObjects, deletion.HeldBytes > 0}, "[false true 1 true]")
	seen, err := staging.DB.OtherCopySeen(t.Context(), staging.Store)
	staging.Want([]any{seen.IsZero(), err}, "[false <nil>]")

	source.collect()
	source.Want(source.ObjectStore().Deletion, store.ObjectDeletion{Authority: true})
	source.LogCache.InvalidateAll()
	source.Want(len(enginetest.FetchFrom(t, source.Broker, "q", "", 1)), 2)

	staging.Must(staging.DB.AdoptObjectStore(t.Context(), staging.Store))
	staging.newEpoch() // each command starts an embedded server again
	staging.Must(staging.prune())
	staging.renew()
	staging.collect()
	staging.Want(staging.files(), "[]")
}

// newEpoch is a restart of PostgreSQL, as far as the lineage is concerned. The broker sees it
// whenever it next connects, and then uploads nothing until it has checked the store. So a later
// push may or may not write an object.
func (f fixture) newEpoch() { f.Exec(`UPDATE cluster SET epoch = epoch + 1`) }

func TestDeletionResumesInANewEpoch(t *testing.T) {
	t.Parallel()
	for _, lostCommits := range []bool{false, true} {
		f := openTiered(t, false)
		f.push(10, "")
		f.Exec(`DELETE FROM log_segments`)
		before := enginetest.Query[string](t, f.DB, `SELECT lineage::text FROM object_store`)
		f.renew()
		if lostCommits {
			f.Exec(`UPDATE object_store SET lineage = '` + before + `'; UPDATE cluster SET epoch = epoch + 1`)
		} else {
			f.newEpoch()
		}
		f.collect()
		f.Want(len(f.files()), 1)
		f.renew()
		f.collect()
		f.Want(f.files(), "[]")
	}
}

// A release without lineage records shows that it runs only by writing objects.
func TestUpgradeLooksForARunningSource(t *testing.T) {
	t.Parallel()
	for unknown, kept := range map[string]int{"01000000-0000-7000-8000-000000000000": 1, "0f000000-0000-7000-8000-000000000000": 2} {
		f := openTiered(t, false)
		f.push(10, "a")
		f.DeleteBefore(1)
		records, err := filepath.Glob(filepath.Join(f.dir, "queen-lineage-*"))
		f.Must(err, f.Close(t.Context()), f.Delete(t.Context(), filepath.Base(records[0])), f.Put(t.Context(), unknown, []byte("x")))
		f.Exec(`UPDATE object_store SET lineage = NULL; UPDATE objects SET generation = NULL`)
		f = f.at(f.DB.Config().URL)
		f.collect()
		f.Want(len(f.files()), 2)
		for range 2 {
			f.renew()
			f.collect()
		}
		f.Want(len(f.files()), kept)
	}
}

type fullStore struct{ objects.Store }

func (fullStore) Put(context.Context, string, ...[]byte) error { return syscall.ENOSPC }

func TestFullStoreCanBeEmptied(t *testing.T) {
	t.Parallel()
	f := openTiered(t, false)
	f.push(10, "a")
	f.DeleteBefore(1)
	f.Exec(dueForRenewal)
	openOn(t, storetest.Open(t, f.DB), f.dir, false, func(c *queen.Config) { c.ObjectStore = fullStore{f.Store} }).collect()
	f.Want(f.files(), "[]")
}

func TestLaggingStandbyKeepsItsObjects(t *testing.T) {
	t.Parallel()
	primary := openCluster(t)
	primary.push(900_000, "large")
	primary.push(10, "kept")
	standby := primary.server.Standby(t, "replica")
	primary.await(`pg_stat_replication WHERE application_name = 'replica' AND flush_lsn IS NOT NULL`)
	sender := enginetest.Query[int](t, primary.DB, `SELECT pid FROM pg_stat_replication WHERE application_name = 'replica'`)
	primary.Must(syscall.Kill(sender, syscall.SIGSTOP))
	defer func() { _ = syscall.Kill(sender, syscall.SIGCONT) }()
	primary.Exec(`SELECT pg_create_physical_replication_slot('away', true), pg_create_physical_replication_slot('unused')`)
	primary.DeleteBefore(1)
	wantHeldBy := func(name string) {
		t.Helper()
		primary.collect()
		d := primary.ObjectStore().Deletion
		primary.Want([]any{d.Standby, d.HeldBytes > 900_000, len(primary.files())}, []any{name, true, 2})
	}
	wantHeldBy("slot away")
	primary.Exec(`SELECT pg_drop_replication_slot('away')`)
	wantHeldBy("standby replica")

	cfg := primary.DB.Config()
	primary.Exec(`CREATE ROLE plain LOGIN IN ROLE pg_read_all_data`)
	cfg.URL += " user=plain"
	diagnosis, err := store.Diagnose(t.Context(), cfg)
	primary.Must(err)
	_, fix := diagnosis.ObjectDeletion.Obstacle()
	// A running base backup has no position either, whatever the role may see.
	primary.Want([]bool{strings.Contains(fix, "pg_read_all_stats"), strings.Contains(fix, "backup")}, "[true true]")

	standby.Promote(t)
	primary.Want(primary.at(standby.URL).ids(), "[large kept]")

	primary.Must(syscall.Kill(sender, syscall.SIGCONT))
	primary.await(`cluster WHERE NOT EXISTS (TABLE pg_stat_replication)`)
	primary.server.Standby(t, "current")
	primary.await(`slowest_standby() WHERE lsn > (SELECT max(closed_lsn) FROM objects)`)
	primary.collect()
	primary.Want(len(primary.files()), 1)
}

func TestMoveByLogicalReplication(t *testing.T) {
	t.Parallel()
	source := openCluster(t, "wal_level=logical", "wal_retrieve_retry_interval=10ms", "max_replication_slots=30", "max_sync_workers_per_subscription=6",
		"max_logical_replication_workers=7")
	source.push(10, "a")
	source.Must(source.Close(t.Context()))
	source.Exec(`SELECT push('q', to_json(1), 'b'), push('q', to_json(1), 'c'); CREATE PUBLICATION everything FOR ALL TABLES`)
	source.Exec(`CREATE DATABASE moved`)
	source.Exec(`SELECT pg_create_logical_replication_slot('move', 'pgoutput')`)
	url := source.server.URL + " dbname=moved"
	psql := func(sql string) string {
		return string(source.server.Run(t, []byte(sql), "psql", "-At", "-v", "ON_ERROR_STOP=1", "-d", url))
	}
	psql(string(source.server.Run(t, nil, "pg_dump", "--schema-only", "--no-publications")) +
		`CREATE SUBSCRIPTION move CONNECTION '` + source.server.URL + `' PUBLICATION everything WITH (create_slot = false)`)
	poll.Until(t, "the subscription has copied all tables", func() bool {
		return psql(`SELECT bool_and(srsubstate IN ('s', 'r')) FROM pg_subscription_rel`) == "t\n"
	})
	psql(`DROP SUBSCRIPTION move`)

	cfg := source.DB.Config()
	cfg.URL = url
	source.Must(store.Migrate(t.Context(), cfg))
	enginetest.Query[string](t, storetest.OpenConfig(t, cfg), `SELECT push('q', to_json(1), 'd')::text`)
	moved := source.at(url)
	moved.StartTasks("outbox")
	moved.await(`partition_info WHERE end_offset = 4`)
	moved.Want(moved.Objects.Problem(), store.ErrStoreNotOwned)
	moved.Must(moved.DB.AdoptObjectStore(t.Context(), moved.Store), moved.Objects.Check(t.Context()))
	moved.push(10, "a", "e")
	moved.Want(moved.ids(), "[a b c d e]")
	moved.Want(strings.HasSuffix(moved.Rows(), "4*"), true)
	enginetest.CreateTopic(t, moved.Broker, "new", 1)
}

// A clone counts as the store's owner, like a promoted standby. The lineage decides whether it may delete.
func TestCloneTakesTheStoreOverOnlyWhenItsSourceHasStopped(t *testing.T) {
	t.Parallel()
	source := openCluster(t, "wal_level=logical")
	source.push(10, "a")
	source.Must(source.Close(t.Context()))
	clone := enginetest.NewClone(t, source.server)
	cfg := source.DB.Config()
	cfg.URL = clone.URL
	early := storetest.OpenConfig(t, cfg)

	source.fixture = source.at(source.server.URL)
	for range 3 { // so that the source's WAL is ahead
		source.Exec(`UPDATE cluster SET registrations = registrations; SELECT pg_switch_wal()`)
	}
	source.push(10, "b")
	source.DeleteBefore(2)
	source.renew()
	source.Must(source.Close(t.Context()))
	source.Exec(`UPDATE objects SET delete_at = '2020-01-01'`)
	clone.CatchUp(t)
	due, _, err := early.DueObjects(t.Context(), 10)
	source.Want([]any{len(source.files()) > 0, len(due), err}, "[true 0 <nil>]")

	clone.Detach(t)
	enginetest.Psql(t, clone.Server, `SELECT pg_create_physical_replication_slot('standby', true)`)
	moved := source.at(clone.URL)
	moved.Want(moved.Objects.Problem(), "<nil>")
	moved.renew()
	moved.Exec(`SELECT pg_replication_slot_advance('standby', pg_current_wal_lsn())`)
	moved.collect()
	moved.Want(moved.files(), "[]")

	back := source.at(source.server.URL)
	back.renew()
	back.collect()
	back.Want(back.ObjectStore().Deletion.Lost, true)
}
