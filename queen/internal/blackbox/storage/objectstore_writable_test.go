//go:build long

package storage_test

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/store"
	"queenmq/store/objects"
	"queenmq/store/storetest"
)

// crampedDirectory has space only for small objects while it is full.
type crampedDirectory struct {
	objects.Directory
	full atomic.Bool
}

func (d *crampedDirectory) Put(ctx context.Context, name string, data ...[]byte) error {
	if d.full.Load() && len(bytes.Join(data, nil)) > 10_000 {
		return syscall.ENOSPC
	}
	return d.Directory.Put(ctx, name, data...)
}

func (d *crampedDirectory) Create(ctx context.Context, name string, reserve int64) (objects.File, error) {
	if d.full.Load() {
		return nil, syscall.ENOSPC
	}
	return d.Directory.Create(ctx, name, reserve)
}

// dueForRenewal makes the next round write the lineage record.
const dueForRenewal = `UPDATE object_store SET lineage = lineage - 'Renewed'`

func TestOnlyAWriteEndsAWriteFailure(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"direct files", "direct bucket", "tiered files", "tiered bucket"} {
		t.Run(name, func(t *testing.T) {
			mode, kind, _ := strings.Cut(name, " ")
			d := &crampedDirectory{Directory: objects.Directory(t.TempDir())}
			f := openOn(t, storetest.Isolated(t), string(d.Directory), false, func(c *queen.Config) {
				c.DefaultStorage, c.ObjectStore = mode, d
				if kind == "bucket" {
					c.ObjectStore = &remote{Store: d}
				}
			})
			d.full.Store(true)
			f.push(100_000, "a")
			f.Age()
			_ = f.Merger.MergeOnce(t.Context(), enginetest.AnyPartition) // the first write of a tiered topic fails here

			f.Exec(dueForRenewal)
			f.collect() // reads, deletes and the lineage record all succeed
			f.Want(f.Objects.Problem(), syscall.ENOSPC)
			f.Want(f.Objects.Probe(t.Context()), syscall.ENOSPC)
			f.Want(f.Objects.Problem(), syscall.ENOSPC)

			d.full.Store(false)
			f.Must(f.Objects.Probe(t.Context()), f.Objects.Problem())
			f.Want(f.files(), "[]") // the probe has freed its space
			f.Merge()
			f.Want(f.Rows(), "0*")
			f.collect()
			f.Want([]any{len(f.files()), f.ids()}, "[1 [a]]")
		})
	}
}

func TestAlmostFullBucketFreesSpaceByRewriting(t *testing.T) {
	t.Parallel()
	d := &crampedDirectory{Directory: objects.Directory(t.TempDir())}
	f := openOn(t, storetest.Isolated(t), string(d.Directory), false, func(c *queen.Config) { c.DefaultStorage, c.ObjectStore = "tiered", &remote{Store: d} })
	f.push(900_000, "deleted")
	f.push(9000, "kept")
	f.Age()
	f.Merge()
	f.DeleteBefore(1)
	before := f.files()
	d.full.Store(true)
	_, err := f.Objects.Write(t.Context(), [][]byte{make([]byte, 100_000)})
	f.Want(err, syscall.ENOSPC)
	f.collect()
	f.collect()
	if after := f.files(); len(after) != 1 || after[0] == before[0] {
		t.Errorf("the store has %v, want a smaller copy of %v", after, before)
	}
	f.Want(f.Objects.Problem(), syscall.ENOSPC)
}

func TestRewriteThatDoesNotFitBlocksNoSmallerOne(t *testing.T) {
	t.Parallel()
	d := &crampedDirectory{Directory: objects.Directory(t.TempDir())}
	f := openOn(t, storetest.Isolated(t), string(d.Directory), false, func(c *queen.Config) { c.ObjectStore = &remote{Store: d} })
	f.push(20_000, "a")
	f.push(9000, "b") // swept after a larger object
	f.push(20_000, "c")
	f.Objects.Retire()
	// Each object now looks as if most of its records had been deleted.
	f.Exec(`UPDATE objects SET busy_until = '2020-01-01', size = 1000000`)
	d.full.Store(true)
	f.Want(f.Objects.CollectOnce(t.Context(), enginetest.AnyPartition), syscall.ENOSPC)
	f.Want(f.Count(`object_references JOIN objects ON id = object_id WHERE size IS NULL`), 1)
	f.Want(f.ids(), "[a b c]")
}

func TestWriteThatTimesOutSuspendsSmallerOnes(t *testing.T) {
	t.Parallel()
	for name, put := range map[string]hook{
		"the deadline passes": func(ctx context.Context) error {
			<-ctx.Done()
			return ctx.Err()
		},
		"the store gives up first, as S3 does": func(context.Context) error { return objects.ErrStalled },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := openTiered(t, false)
			for range 5 { // a periodic check or probe may come between the two writes
				f.Must(f.Objects.Probe(t.Context()))
				f.onPut.Store(&put)
				f.Want(f.Objects.WriteDirect(t.Context(), [][]byte{make([]byte, 1000)}, time.Now().Add(time.Second)), "[]")
				f.onPut.Store(nil)
				if _, err := f.Objects.Write(t.Context(), [][]byte{{1}}); errors.Is(err, context.DeadlineExceeded) {
					return
				}
			}
			t.Error("a smaller write was tried right after a timeout")
		})
	}
}

func TestFailedWritesKeepTheUnusedObjects(t *testing.T) {
	t.Parallel()
	f := openTiered(t, false)
	f.push(10, "a")
	f.Exec(`UPDATE objects SET busy_until = '2020-01-01', size = 1000000 WHERE id IN (SELECT object_id FROM object_references)`)
	batch := f.Count("objects")
	f.onPut.Store(new(hook(func(context.Context) error { return syscall.EACCES })))
	for range 3 {
		f.Want(f.Objects.CollectOnce(t.Context(), enginetest.AnyPartition), syscall.EACCES)
		f.Want(f.Objects.Probe(t.Context()), syscall.EACCES)
	}
	if n := f.Count("objects"); n >= 2*batch { // each probe adds one
		t.Errorf("%d objects are registered, although the first %d were not used up", n, batch)
	}
}

// writeOnceStore refuses to replace an object.
type writeOnceStore struct{ objects.Store }

func (s writeOnceStore) Put(ctx context.Context, name string, data ...[]byte) error {
	if _, err := s.Size(ctx, name); err == nil {
		return syscall.EACCES
	}
	return s.Store.Put(ctx, name, data...)
}

func TestRefusedLineageRecordDoesNotKeepRecordsOut(t *testing.T) {
	t.Parallel()
	f := openTiered(t, false, func(c *queen.Config) { c.ObjectStore = writeOnceStore{c.ObjectStore} })
	f.Exec(dueForRenewal)
	f.collectOnce()
	f.Must(f.Objects.Probe(t.Context()))
	f.collectOnce()
	f.push(10, "a")
	f.Want(f.Rows(), "0*")
}

func TestFormerOwnerWritesNoProbe(t *testing.T) {
	t.Parallel()
	f := openTiered(t, false)
	f.onPut.Store(new(hook(func(context.Context) error { return syscall.ENOSPC })))
	f.push(10, "a")
	f.Exec(`UPDATE object_store SET owner = gen_random_uuid()`)
	f.Want(f.Objects.Check(t.Context()), store.ErrStoreNotOwned)
	f.onPut.Store(nil)
	f.Want(errors.Is(f.Objects.Probe(t.Context()), store.ErrStoreNotOwned), true)
	f.Want(f.files(), "[]")
}

func TestCompactionWaitsForAStoreThatRefusesWrites(t *testing.T) {
	t.Parallel()
	f := openTiered(t, false)
	enginetest.CompactedTopic(t, f.Broker, "q")
	enginetest.AppendPairs(t, f.Broker, "q", enginetest.KeyValue("a", "old"), enginetest.KeyValue("b", "kept"))
	enginetest.AppendPairs(t, f.Broker, "q", enginetest.KeyValue("a", "new"))
	enginetest.CompactNow(t, f.Broker) // spares the last segment
	f.Age()
	f.Merge()
	enginetest.AppendPairs(t, f.Broker, "q", enginetest.KeyValue("c", "last"))

	type compacting struct{} // tells the compactor's writes from the broker's probes
	ctx := context.WithValue(t.Context(), compacting{}, true)
	var attempts atomic.Int64
	f.onPut.Store(new(hook(func(ctx context.Context) error {
		if ctx.Value(compacting{}) != nil {
			attempts.Add(1)
		}
		return syscall.ENOSPC
	})))
	for range 3 {
		f.Want(f.Compactor.CompactOnce(ctx, enginetest.AnyPartition), syscall.ENOSPC)
		f.Must(f.Objects.Check(t.Context()))
	}
	f.Want(attempts.Load(), 1)

	f.onPut.Store(new(hook(func(context.Context) error { return syscall.EACCES })))
	f.Want(f.Objects.Probe(t.Context()), syscall.EACCES)
	f.Want(f.Objects.Problem(), syscall.EACCES)

	f.onPut.Store(nil)
	f.Must(f.Objects.Probe(t.Context()))
	enginetest.CompactNow(t, f.Broker)
	enginetest.WantContents(t, f.Broker, "q", "1 b=kept", "2 a=new", "3 c=last")
}
