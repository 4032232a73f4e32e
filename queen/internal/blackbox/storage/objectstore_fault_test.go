//go:build long

package storage_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/objects"
	"queenmq/store/storetest"
)

func TestFullOrDownStoreFallsBack(t *testing.T) {
	t.Parallel()
	f := openTiered(t, false)
	for _, fault := range []error{syscall.ENOSPC, syscall.ECONNREFUSED} {
		f.onPut.Store(new(hook(func(context.Context) error { return fault })))
		f.push(10, fault.Error())
		f.onPut.Store(nil)
		f.Must(f.Ready(t.Context()), f.Objects.Probe(t.Context()))
	}
	f.Want(f.Rows(), "0 1")
	f.Age()
	f.onPut.Store(new(hook(func(context.Context) error { return syscall.ECONNREFUSED })))
	f.Want(errors.Is(f.Merger.MergeOnce(t.Context(), enginetest.AnyPartition), syscall.ECONNREFUSED), true)
	f.onPut.Store(nil)
	f.Must(f.Objects.Probe(t.Context()))
	f.Merge()
	f.push(10, "c")
	f.Want(f.Rows(), "1* 2*")
	f.Want(len(f.ids()), 3)
}

// The upload hangs until its object has been deleted, and then creates it.
func TestSlowStoreFallsBackAndLeaksNothing(t *testing.T) {
	t.Parallel()
	f := openTiered(t, false, func(c *queen.Config) { c.WriteTimeout, c.ObjectDeleteDelay = 15*time.Second, time.Second })
	started, release := f.holdPuts()
	hold := *f.onPut.Load()
	f.onPut.Store(new(hook(func(ctx context.Context) error {
		f.onPut.Store(nil) // lets the probe pass
		return hold(ctx)
	})))
	f.push(10, "a")
	poll.Until(t, "a probe ends within its lease", func() bool { return f.Objects.Probe(t.Context()) == nil })
	f.Want(f.Rows(), "0")
	f.Want(len(started), 1)
	f.collect()
	f.Want(f.Count("objects"), 0)
	release()
	for f.Count("objects") == 0 {
		f.Must(t.Context().Err())
	}
	f.Want(len(f.files()), 1)
	f.collect()
	f.Want(f.files(), "[]")
}

func TestWriterPausedPastGarbageCollection(t *testing.T) {
	t.Parallel()
	f := openTiered(t, false)
	started, release := f.holdPuts()
	var wg sync.WaitGroup
	wg.Go(func() { f.push(10, "a") })
	<-started
	f.collectOnce()
	release()
	wg.Wait()
	f.push(10, "b")
	f.collect()
	f.Want(f.Rows(), "0 1*")
	f.Want(f.ids(), "[a b]")
	f.Want(len(f.files()), 1)
}

func TestCollectorSparesAnUncommittedReference(t *testing.T) {
	t.Parallel()
	f := openOn(t, enginetest.OpenNamed(t), t.TempDir(), false)
	f.push(10, "a")
	f.Exec(`CREATE TABLE saved AS TABLE log_segments; DELETE FROM log_segments; UPDATE objects SET busy_until = '2020-01-01'`)
	tx, err := f.Pool.Begin(t.Context())
	f.Must(err)
	f.Must(enginetest.ErrorOf(tx.Exec(t.Context(), `INSERT INTO log_segments TABLE saved`)))
	done := make(chan error, 1)
	go func() { done <- f.Objects.CollectOnce(t.Context(), enginetest.AnyPartition) }()
	for blocked := 0; len(done)+blocked == 0; {
		blocked = f.Count(`pg_stat_activity WHERE wait_event_type = 'Lock' AND application_name LIKE '%' || current_schema()`)
	}
	f.Must(tx.Commit(t.Context()), <-done)
	f.collect()
	f.Want(f.ids(), "[a]")
}

func TestLostCommitResponseStoresOnce(t *testing.T) {
	t.Parallel()
	proxy, db := enginetest.OpenThroughProxy(t)
	f := openOn(t, db, t.TempDir(), true)
	f.push(10, "a")
	object := uuid.MustParse(filepath.Base(f.files()[0]))
	proxy.Lose(string(object[:]))
	f.push(10, "")
	f.Want(proxy.Count(), 1)
	f.Want(f.Rows(), "0* 1*")
}

func TestUnreadableObjectIsAnError(t *testing.T) {
	t.Parallel()
	inBothStores(t, func(f fixture) {
		ctx := f.T.Context()
		f.push(10, "a")
		f.Objects.Retire()
		f.push(10, "b")
		f.LogCache.InvalidateAll()
		name := enginetest.Query[string](f.T, f.DB, `SELECT object_id::text FROM object_references WHERE end_offset = 0`)
		path := filepath.Join(f.dir, name)
		intact, err := os.ReadFile(path)
		f.Must(err)
		wantErrors := func(want error, text string) {
			f.T.Helper()
			for _, err := range []error{f.TryFetch(ctx), enginetest.ErrorOf(f.Pop(ctx, queentype.PopRequest{Queue: "q", Batch: 2}))} {
				if !errors.Is(err, want) || !strings.Contains(err.Error(), text) || strings.Contains(err.Error(), f.dir) || strings.Contains(err.Error(), "database") {
					f.T.Fatalf("got %v, want %v with %q", err, want, text)
				}
			}
			f.Want(f.push(10, "a")[0], queentype.Duplicate)
		}
		f.Must(os.WriteFile(path, make([]byte, len(intact)), 0o600))
		wantErrors(queentype.ErrCorruptBatch, name)
		f.Must(os.Truncate(path, 5))
		wantErrors(queentype.ErrCorruptBatch, name)
		f.Must(os.Remove(path))
		wantErrors(queentype.ErrCorruptBatch, name)

		f.Must(os.WriteFile(path, intact, 0o600), os.Rename(f.dir, f.dir+"-away"))
		f.Want(errors.Is(f.Objects.Check(ctx), store.ErrWrongStore), true)
		wantErrors(queentype.ErrUnavailable, "object store")
		f.Want(errors.Is(f.Ready(ctx), store.ErrWrongStore), true)
		f.Must(os.Rename(f.dir+"-away", f.dir))
		f.Want(len(enginetest.PopBatch(f.T, f.Broker, queentype.PopRequest{Queue: "q", Batch: 2}).Messages), 2)
	})
}

func TestWrongStoreIsRefused(t *testing.T) {
	t.Parallel()
	db, other := storetest.Isolated(t), openTiered(t, true)
	refused := func(s objects.Store) {
		t.Helper()
		if _, err := queen.Open(t.Context(), queen.Config{DB: db, ObjectStore: s}); !errors.Is(err, store.ErrWrongStore) {
			t.Fatalf("with %v: %v", s, err)
		}
	}
	refused(other.Store)
	without := enginetest.Open(t, db)
	f := openOn(t, storetest.Open(t, db), t.TempDir(), true)
	refused(nil)
	refused(other.Store)
	refused(objects.Directory(t.TempDir()))
	f.Want(errors.Is(without.Ready(t.Context()), store.ErrWrongStore), true)
	f.push(10, "a")
	f.Must(without.Resign(t.Context()), f.Objects.Check(t.Context()))
	f.push(10, "b")
	f.Want(f.Rows(), "0 1*")
}
