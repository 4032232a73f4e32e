package enginetest

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/queen"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/objects"
	"queenmq/store/storetest"
)

// SpreadPartitions is the number of partitions of a Spread.
const SpreadPartitions = 12

// Spread is the queue "q" in a bucket. Each of its partitions has the messages "id-0" and "id-1", in objects
// of their own.
type Spread struct {
	Writer *Broker
	db     *store.DB
	dir    objects.Directory
}

// watchedBucket makes a directory act as a bucket, and calls onRead before it reads records.
type watchedBucket struct {
	objects.Store
	onRead func()
}

func (b watchedBucket) ReadAt(ctx context.Context, name string, p []byte, position int64) error {
	if !strings.HasPrefix(name, "queen-") {
		b.onRead()
	}
	return b.Store.ReadAt(ctx, name, p, position)
}

// WriteSpread stores a Spread in a database of its own.
func WriteSpread(t *testing.T) Spread {
	t.Helper()
	s := Spread{db: storetest.Isolated(t), dir: objects.Directory(filepath.Join(t.TempDir(), "objects"))}
	s.Writer = s.Open(t, func() {})
	for n := range 2 * SpreadPartitions {
		if err := s.Writer.Push(t.Context(), []queentype.Message{Msg("q", fmt.Sprint(n/2), fmt.Sprint("id-", n%2), "1")})[0].Err; err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// Open starts a broker with empty caches, which calls onRead before each read of an object.
func (s Spread) Open(t *testing.T, onRead func(), change ...func(*queen.Config)) *Broker {
	t.Helper()
	return Open(t, s.db, append(change, func(c *queen.Config) {
		c.ObjectStore, c.DefaultStorage, c.DirectBytesMin = watchedBucket{s.dir, onRead}, queentype.StorageDirect, 1
	})...)
}

// OpenHeld is Open for a broker that must read from all partitions at once. Its reads wait until
// SpreadPartitions of them have begun. If that never happens, the test fails and the reads go on.
func (s Spread) OpenHeld(t *testing.T) *Broker {
	t.Helper()
	var reads atomic.Int64
	held, release := context.WithCancel(t.Context())
	t.Cleanup(func() {
		if n := reads.Load(); n < SpreadPartitions {
			t.Errorf("only %d objects were read", n)
		}
	})
	return s.Open(t, func() {
		defer release()
		if reads.Add(1) < SpreadPartitions {
			select {
			case <-held.Done():
			case <-time.After(time.Minute):
				t.Errorf("only %d of %d reads were in flight together", reads.Load(), SpreadPartitions)
			}
		}
	})
}
