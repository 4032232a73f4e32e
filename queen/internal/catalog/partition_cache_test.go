package catalog

import (
	"fmt"
	"testing"

	"queenmq/store"
)

func TestCacheKeepsPartitionsThatAreUsedOrWritten(t *testing.T) {
	t.Parallel()
	const limit = 10
	c, q := newPartitionCache(limit), &Queue{}
	add := func(n int) *Partition {
		return c.add(q, store.PartitionRow{ID: int64(n), Number: n, Name: fmt.Sprint(n)})
	}
	used, writing, idle := add(1), add(2), add(3)
	writing.Writing.Store(true)
	for n := range 10 * limit {
		add(100 + n)
		if c.get(partitionKey{queue: q, name: "1"}) != used {
			t.Fatal("a partition in use was dropped")
		}
	}
	if n := len(c.of(q)); n > limit+1 {
		t.Errorf("%d partitions are cached, want at most %d and the written one", n, limit)
	}
	if add(2) != writing || add(3) == idle {
		t.Error("want the written partition kept, and the idle one dropped")
	}
}
