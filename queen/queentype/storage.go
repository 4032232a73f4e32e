package queentype

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"queenmq/store"
)

// ObjectStoreUsage counts the objects that segments refer to, as of the garbage collector's last
// sweep.
type ObjectStoreUsage struct{ Objects, LiveBytes int64 }

// StorageSeen returns a copy of use without the queues that a user may not see. use may be nil.
func StorageSeen(use *store.StorageUse, sees func(queue string) bool) *store.StorageUse {
	if use == nil {
		return nil
	}
	seen := *use
	seen.Largest = slices.DeleteFunc(slices.Clone(use.Largest), func(q store.QueueStorage) bool { return q.Queue != "" && !sees(q.Queue) })
	return &seen
}

// StorageConfig is the topic config that selects a storage mode.
const StorageConfig = "queen.storage"

// The storage modes. Without an object store, all act as StorageDatabase.
const (
	StorageDefault  = "default"  // the broker's default
	StorageDatabase = "database" // records stay in PostgreSQL
	StorageTiered   = "tiered"   // old records move to the object store
	StorageDirect   = "direct"   // as tiered, and large writes go straight to the object store
)

// StorageModes lists the values of StorageConfig.
func StorageModes() []string {
	return []string{StorageDefault, StorageDatabase, StorageTiered, StorageDirect}
}

// ErrLoading means that a segment is still being read from the object store. The read continues
// in the background. See WithLoadWait.
var ErrLoading = fmt.Errorf("%w: the read is still in progress", ErrObjectStore)

// LoadWait is how long a slow object may delay the other partitions of a request.
const LoadWait = 250 * time.Millisecond

// loadWaitMin lets a healthy file be read after a hung one has used up the wait.
const loadWaitMin = 5 * time.Millisecond

type loadWaitKey struct{}

type loadWait struct {
	once     sync.Once
	deadline time.Time
}

// WithLoadWait makes all reads under the returned context wait at most LoadWait for objects,
// counted from the first such read. An earlier limit stays in force.
func WithLoadWait(ctx context.Context) context.Context {
	if ctx.Value(loadWaitKey{}) != nil {
		return ctx
	}
	return context.WithValue(ctx, loadWaitKey{}, &loadWait{})
}

// LoadDeadline returns when to stop waiting for a read that began at a given time. So a read
// that is already known to be slow delays nobody. ok is false without WithLoadWait.
func LoadDeadline(ctx context.Context, began time.Time) (deadline time.Time, ok bool) {
	w, ok := ctx.Value(loadWaitKey{}).(*loadWait)
	if !ok {
		return deadline, false
	}
	w.once.Do(func() { w.deadline = time.Now().Add(LoadWait) })
	return began.Add(min(max(w.deadline.Sub(began), loadWaitMin), LoadWait)), true
}
