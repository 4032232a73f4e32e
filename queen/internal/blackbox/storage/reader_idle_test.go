//go:build long

package storage_test

import (
	"bytes"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// On a slow database the first read uses up the whole wait. A wait of 1 ns does the same.
func TestAnIdleFetcherReadsOnceHoweverSlowTheDatabase(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	var statements atomic.Int64
	// A partition id that can be found in the parameters of a statement.
	if _, err := storetest.Pool(t, db).Exec(t.Context(),
		`SELECT setval(pg_get_serial_sequence('log_partitions', 'id'), x'49444c4500'::bigint)`); err != nil {
		t.Fatal(err)
	}
	e := enginetest.Open(t, storetest.Intercept(t, db, func(request []byte) bool {
		if bytes.Contains(request, []byte("IDLE")) {
			statements.Add(1)
		}
		return true
	}), func(c *queen.Config) {
		c.WatchFor, c.PollMax, c.RetentionEvery, c.CompactEvery = time.Hour, time.Hour, time.Hour, time.Hour
	})
	e.StartTasks(e.Background.Names()...)
	enginetest.CreateTopic(t, e, "t", 2)
	for i, lastEpoch := range []int32{-1, e.Cluster().Epoch - 1} {
		item := queentype.ReadItem{Partition: enginetest.At("t", int32(i)), LastFetchedEpoch: lastEpoch}
		enginetest.ReadPartition(t, e, item, time.Nanosecond)
		first := statements.Swap(0)
		for range 20 {
			enginetest.ReadPartition(t, e, item, time.Nanosecond)
		}
		if later := statements.Swap(0); first == 0 || later != 0 {
			t.Errorf("last epoch %d: %d statements for the first fetch and %d for the next 20, want some and none", lastEpoch, first, later)
		}
	}
}

func TestAFetchThatOutlastsWatchForSeesAnotherBrokersWrite(t *testing.T) {
	t.Parallel()
	const watchFor = 50 * time.Millisecond
	db := storetest.Isolated(t)
	a, b := enginetest.Open(t, db), enginetest.Open(t, storetest.Open(t, db), func(c *queen.Config) { c.WatchFor = watchFor })
	enginetest.CreateTopic(t, a, "t", 1)
	got := make(chan queentype.ReadAnswer)
	go func() {
		got <- enginetest.ReadPartition(t, b, queentype.ReadItem{Partition: enginetest.At("t", 0), LastFetchedEpoch: -1}, 20*time.Second)
	}()
	b.UntilWaiting(t)
	<-time.After(4 * watchFor) // a watch that is not renewed has expired by now
	enginetest.AppendBatch(t, a, enginetest.At("t", 0), enginetest.KafkaBatch(t, 1))
	if n := len((<-got).Batches); n != 1 {
		t.Errorf("%d batches, want 1", n)
	}
}
