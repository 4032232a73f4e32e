//go:build long

package storage_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/objects"
)

func TestRowsThatDoNotShrinkAreNotMerged(t *testing.T) {
	t.Parallel()
	l, random := openMerging(t, 0), rand.New(rand.NewPCG(1, 2))
	for range 20 {
		pushed := l.Push(t.Context(), []queentype.Message{{Queue: "random", Value: logtest.RandomBytes(random, 1000)}, {Queue: "zeros", Value: make([]byte, 1000)}})
		l.Must(pushed[0].Err, pushed[1].Err)
	}
	l.Age()
	l.Merge()
	l.Want(l.Count("log_segments"), 20+1)
}

// appendMostlyLive writes segments of which compaction removes only one small record.
func appendMostlyLive(l enginetest.StoredLog, segments int, value []byte) {
	enginetest.CompactedTopic(l.T, l.Broker, "q")
	for i := range segments {
		enginetest.AppendPairs(l.T, l.Broker, "q", enginetest.KeyValue("hot", "v"), enginetest.KeyValue(fmt.Sprint(i), string(value)))
	}
}

func TestCompactionVacuumsAsItGoes(t *testing.T) {
	t.Parallel()
	l := openMerging(t, 0)
	appendMostlyLive(l, 24, logtest.RandomBytes(rand.New(rand.NewPCG(1, 2)), 900_000))
	enginetest.CompactNow(t, l.Broker)
	// Other tests' snapshots can keep the dead rows, so the size proves nothing here. Only a
	// vacuum records the pages of a TOAST table.
	l.Want(l.Count(`pg_class WHERE relpages > 0 AND oid = (SELECT reltoastrelid FROM pg_class WHERE oid = 'log_segments'::regclass)`), 1)
}

func TestCompactionLeavesRecordsInObjects(t *testing.T) {
	t.Parallel()
	l := openMerging(t, 0, func(c *queen.Config) { c.ObjectStore, c.DirectBytesMin = objects.Directory(t.TempDir()), 1 })
	appendMostlyLive(l, 4, make([]byte, 3000))
	before := enginetest.Contents(t, l.Broker, "q")
	enginetest.CompactNow(t, l.Broker)
	l.Want(l.Rows(), "1* 3* 5* 7*")
	l.Want(enginetest.Contents(t, l.Broker, "q"), append(before[1:2], before[3:]...))
}

func TestCompactionWaitsForAWritableStoreWithoutReading(t *testing.T) {
	t.Parallel()
	l := openMerging(t, 0, func(c *queen.Config) { c.ObjectStore, c.DirectBytesMin = objects.Directory(t.TempDir()), 1 })
	appendMostlyLive(l, 4, make([]byte, 3000))
	compact := func() error { return l.Compactor.CompactOnce(t.Context(), enginetest.AnyPartition) }

	l.Exec(`UPDATE object_store SET home = 'copy of ' || home`)
	l.Want(l.Objects.Check(t.Context()), store.ErrStoreNotOwned)
	l.Want(compact(), store.ErrStoreNotOwned)
	l.Exec(`UPDATE log_segments SET header = header || 'x'`) // a read would report this damage
	l.Want(compact(), store.ErrStoreNotOwned)

	l.Exec(`UPDATE log_segments SET header = substr(header, 1, length(header) - 1); UPDATE object_store SET home = object_store_home()`)
	l.Must(l.Objects.Check(t.Context()), compact())
	l.Want(len(enginetest.Contents(t, l.Broker, "q")), 6)
}
