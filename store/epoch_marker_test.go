package store_test

import (
	"sync"
	"testing"

	"github.com/google/uuid"

	"queenmq/store"
	"queenmq/store/storetest"
)

// simulateCrash has the effects of a crash recovery that concern a DB: it empties the unlogged table and
// ends the connections. TestServerThatStoppedIsUnavailableAndFoundAgain causes a real one.
func simulateCrash(t *testing.T, db *store.DB) {
	t.Helper()
	exec(t, storetest.Pool(t, db), `DELETE FROM epoch_marker`)
	db.Reconnect()
}

func TestCrashBeginsOneEpochThatKeepsKafkaGroups(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	pool := storetest.Pool(t, db)
	before, validFrom := db.Incarnation().Epoch, query[int32](t, pool, `SELECT group_records_valid_from FROM cluster`)
	_, lost, err := db.EnsurePartition(t.Context(), "q", "lost")
	if err != nil {
		t.Fatal(err)
	}
	exec(t, pool, `DELETE FROM log_partitions; SELECT setval('log_partitions_id_seq', 1, false)`)
	simulateCrash(t, db)

	epochs := make([]int32, 6)
	var wg sync.WaitGroup
	for i := range epochs {
		wg.Go(func() {
			other, err := store.Open(t.Context(), db.Config())
			if err != nil {
				t.Error(err)
				return
			}
			defer other.Close()
			epochs[i] = other.Incarnation().Epoch
		})
	}
	wg.Wait()
	for _, epoch := range epochs {
		if stored := query[int32](t, pool, `SELECT epoch FROM cluster`); epoch != stored || epoch <= before {
			t.Fatalf("connections found the epochs %v, and %d is stored; want a single one above %d", epochs, stored, before)
		}
	}
	if got := query[int32](t, pool, `SELECT group_records_valid_from FROM cluster`); got != validFrom {
		t.Errorf("the stored members of Kafka groups are valid from epoch %d, want %d as before", got, validFrom)
	}
	if _, p, err := db.EnsurePartition(t.Context(), "q", "new"); err != nil || p.ID <= lost.ID {
		t.Errorf("a new partition got the id %d, %v; want one above the lost %d", p.ID, err, lost.ID)
	}
}

// pg_restore --disable-triggers ends with this statement.
func TestLocalHeartbeatKeepsTheEpochAfterEnableTriggerAll(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	pool := storetest.Pool(t, db)
	exec(t, pool, `ALTER TABLE brokers ENABLE TRIGGER ALL`)
	if _, err := db.Register(t.Context(), broker(), store.AnyBrokerID, uuid.UUID{}); err != nil {
		t.Fatal(err)
	}
	if query[int](t, pool, `SELECT count(*) FROM epoch_marker`) != 1 {
		t.Error("a local broker has ended the epoch")
	}
}
