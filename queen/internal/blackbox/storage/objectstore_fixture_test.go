//go:build long

package storage_test

import (
	"context"
	"crypto/rand"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/objects"
	"queenmq/store/storetest"
)

type hook func(context.Context) error

// remote makes a directory act as a bucket, with hooks that run before requests for objects.
type remote struct {
	objects.Store
	onPut, onRead atomic.Pointer[hook]
}

func run(ctx context.Context, h *hook, name string) error {
	if h == nil || strings.HasPrefix(name, "queen-") {
		return nil
	}
	return (*h)(ctx)
}

func (r *remote) Put(ctx context.Context, name string, data ...[]byte) error {
	if err := run(ctx, r.onPut.Load(), name); err != nil {
		return err
	}
	return r.Store.Put(context.WithoutCancel(ctx), name, data...)
}

func (r *remote) ReadAt(ctx context.Context, name string, p []byte, position int64) error {
	if err := run(ctx, r.onRead.Load(), name); err != nil {
		return err
	}
	return r.Store.ReadAt(ctx, name, p, position)
}

// fixture is a broker that uploads every write.
type fixture struct {
	enginetest.StoredLog
	*remote
	dir string
}

func openOn(t *testing.T, db *store.DB, dir string, local bool, change ...func(*queen.Config)) fixture {
	t.Helper()
	f := fixture{dir: dir, remote: &remote{Store: objects.Directory(dir)}}
	f.StoredLog = enginetest.OpenStoredLog(t, db, func(c *queen.Config) {
		c.ObjectStore, c.DefaultStorage, c.DirectBytesMin = f.remote, queentype.StorageDirect, 1
		if local {
			c.ObjectStore = f.Store
		}
		for _, apply := range change {
			apply(c)
		}
	})
	return f
}

func openTiered(t *testing.T, local bool, change ...func(*queen.Config)) fixture {
	t.Helper()
	return openOn(t, storetest.Isolated(t), filepath.Join(t.TempDir(), "objects"), local, change...)
}

func inBothStores(t *testing.T, test func(fixture)) {
	t.Helper()
	for name, local := range map[string]bool{"files": true, "bucket": false} {
		t.Run(name, func(t *testing.T) { test(openTiered(t, local)) })
	}
}

// push stores messages of a given size with one request.
func (f fixture) push(size int, ids ...string) (statuses []queentype.PushStatus) {
	var msgs []queentype.Message
	for _, id := range ids {
		value := make([]byte, size)
		_, _ = rand.Read(value)
		msgs = append(msgs, enginetest.Msg("q", "", id, string(value)))
	}
	for _, p := range f.Push(f.T.Context(), msgs) {
		statuses = append(statuses, p.Status)
		if p.Err != nil {
			f.T.Error(p.Err)
		}
	}
	return statuses
}

func (f fixture) ids() (ids []string) {
	f.T.Helper()
	for _, m := range f.Messages() {
		ids = append(ids, string(m.TransactionID))
	}
	return ids
}

// files returns the paths of the objects.
func (f fixture) files() (paths []string) {
	entries, err := os.ReadDir(f.dir)
	f.Must(err)
	for _, e := range entries {
		if strings.Count(e.Name(), "-") == 4 {
			paths = append(paths, filepath.Join(f.dir, e.Name()))
		}
	}
	return paths
}

// collectOnce runs the garbage collector as if all current leases and delays had passed.
func (f fixture) collectOnce() {
	f.T.Helper()
	f.Exec(`UPDATE objects SET busy_until = '2020-01-01', delete_at = delete_at - interval '1 day'`)
	f.Must(f.Objects.CollectOnce(f.T.Context(), enginetest.AnyPartition))
}

// collect measures, rewrites, closes and deletes.
func (f fixture) collect() {
	f.T.Helper()
	for range 4 {
		f.Objects.Retire()
		f.collectOnce()
	}
}

// holdPuts makes uploads report on started and wait for release.
func (f fixture) holdPuts() (started chan struct{}, release func()) {
	started = make(chan struct{}, 100)
	held, release := context.WithCancel(f.T.Context())
	f.onPut.Store(new(hook(func(context.Context) error {
		started <- struct{}{}
		<-held.Done()
		return nil
	})))
	return started, release
}
