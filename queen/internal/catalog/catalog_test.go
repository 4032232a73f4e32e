//go:build long

package catalog

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/google/uuid"

	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// The partition count stays exact as queues grow past the limit and are evicted.
func TestCachedPartitionCount(t *testing.T) {
	t.Parallel()
	c := New(storetest.Isolated(t), 10)
	held := func() (n int) {
		for _, q := range c.byTopic {
			n += q.PartitionCount()
		}
		return n
	}
	for i := range 8 {
		for _, queue := range []string{"a", "b"} {
			if _, err := c.EnsurePartition(t.Context(), queue, fmt.Sprint(i)); err != nil {
				t.Fatal(err)
			}
		}
		if c.partitions != held() || held() > 10 {
			t.Fatalf("partition count is %d, %d are cached, the limit is 10", c.partitions, held())
		}
	}
	for _, q := range c.byTopic {
		c.Invalidate(q)
	}
	if c.partitions != 0 {
		t.Errorf("partition count is %d in an empty catalog", c.partitions)
	}
}

func TestCatalogKeepsTheNewerRow(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	c := New(db, 10)
	older, _, err := db.EnsurePartition(t.Context(), "q", "p")
	if err != nil {
		t.Fatal(err)
	}
	size := 2048
	newer, _, _, err := db.Configure(t.Context(), uuid.New(), "q", store.QueuePatch{MaxMessageBytes: &size}, store.ConfigureMerge)
	if err != nil {
		t.Fatal(err)
	}
	c.loading.Lock()
	defer c.loading.Unlock()
	for _, row := range []store.QueueRow{newer, older} { // concurrent reads may finish out of order
		q, err := c.load(t.Context(), row)
		if err != nil {
			t.Fatal(err)
		}
		if got := q.Describe().Options.MaxMessageBytes; got != size {
			t.Fatalf("MaxMessageBytes is %d, want %d", got, size)
		}
	}
}

// A refresh reads only changed queues. It detects a deletion even after the tombstone is
// purged.
func TestRefreshReadsOnlyChangedQueues(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	pool := storetest.Pool(t, db)
	c := New(db, 100)
	names := []string{"a", "b", "c", "d", "e"}
	for _, name := range names {
		if _, err := c.EnsurePartition(t.Context(), name, "p"); err != nil {
			t.Fatal(err)
		}
	}
	marker := 0 // changed without a version bump, to reveal which rows are reloaded
	refresh := func() {
		t.Helper()
		marker++
		if _, err := pool.Exec(t.Context(), `UPDATE queues SET dedup_window_seconds = $1`, marker); err != nil {
			t.Fatal(err)
		}
		if err := c.refresh(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	read := func(what string, want ...string) {
		t.Helper()
		var got []string
		for _, name := range names {
			if q := c.Cached(queentype.QueueRef{Name: name}); q != nil && q.Describe().Options.DedupWindowSeconds == marker {
				got = append(got, name)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: %q were read, want %q", what, got, want)
		}
	}
	change := func(name string) {
		t.Helper()
		size := 2048 + marker
		if _, _, _, err := db.Configure(t.Context(), uuid.New(), name, store.QueuePatch{MaxMessageBytes: &size}, store.ConfigureMerge); err != nil {
			t.Fatal(err)
		}
	}
	remove := func(name string) {
		t.Helper()
		if _, err := db.DeleteQueue(t.Context(), uuid.New(), c.Cached(queentype.QueueRef{Name: name}).ID); err != nil {
			t.Fatal(err)
		}
	}
	refresh()
	read("the first time", names...)
	refresh()
	read("nothing changed")
	change("b")
	change("not cached")
	refresh()
	read("one changed", "b")
	if _, _, err := db.EnsurePartition(t.Context(), "c", "another"); err != nil {
		t.Fatal(err)
	}
	refresh()
	read("one grew", "c")
	if q := c.Cached(queentype.QueueRef{Name: "c"}); q.PartitionByName("another") == nil {
		t.Error("the new partition is missing")
	}
	remove("e")
	change("a")
	refresh()
	read("one was deleted", "a")
	if c.Cached(queentype.QueueRef{Name: "e"}) != nil {
		t.Error("a deleted queue is still there")
	}
	remove("d")
	for done, err := false, error(nil); !done; {
		done, err = db.SweepDeleted(t.Context(), 100, 1<<20)
		if err != nil {
			t.Fatal(err)
		}
	}
	refresh()
	read("one was deleted and swept", "a", "b", "c")
	if c.Cached(queentype.QueueRef{Name: "d"}) != nil {
		t.Error("a queue that was deleted and swept is still there")
	}
	refresh()
	read("nothing changed since")
	for range 4 {
		change("not cached")
	}
	change("b")
	refresh()
	read("more changed than is cached", "a", "b", "c")
}

// Invalidate does not take loading, so it can evict a queue, and its version, while update runs.
func TestEvictionDuringAnUpdateDoesNotCacheTheOlderRow(t *testing.T) {
	t.Parallel()
	db, ctx := storetest.Isolated(t), t.Context()
	c := New(db, 10)
	older, part, err := db.EnsurePartition(ctx, "q", "p")
	if err != nil {
		t.Fatal(err)
	}
	newer := older
	newer.Version++
	for range 500 {
		q, err := c.load(ctx, newer, part)
		if err != nil {
			t.Fatal(err)
		}
		var evicted atomic.Bool
		go func() { c.Invalidate(q); evicted.Store(true) }()
		for !evicted.Load() {
			c.update(ctx, c.epoch, older)
		}
		q = c.Cached(queentype.QueueRef{Name: "q"})
		if q != nil && q.version.Load() != newer.Version {
			t.Fatalf("version %d is cached, want %d", q.version.Load(), newer.Version)
		}
	}
}
