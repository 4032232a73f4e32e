//go:build long

package write_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/writer"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// Slow calls on any number of partitions do not block other partitions.
func TestSlowFlushesDoNotBlockOthers(t *testing.T) {
	t.Parallel()
	db := enginetest.OpenNamed(t)
	const long = 5
	e, push := openProbing(t, db, long)
	release := holdLong(t, db)
	done := make(chan error, long)
	for p := range long {
		go func() { done <- push(fmt.Sprint("long", p), "new") }()
	}
	e.UntilBlocked(t)
	enginetest.AppendBatch(t, e, enginetest.At("short", 0), enginetest.KafkaBatch(t, 1))
	select {
	case err := <-done:
		t.Errorf("a push completed while its partition row was locked: %v", err)
	default:
	}
	release()
	for range long {
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
}

// openProbing opens an engine with two flushers that isolates any duplicate search over
// more than one offset. It creates the partitions long0, long1, …, which need such a
// search, and a topic named short.
func openProbing(t *testing.T, db *store.DB, long int) (*enginetest.Broker, func(partition, id string) error) {
	t.Helper()
	e := enginetest.Open(t, db, func(c *queen.Config) {
		c.Flushers, c.DedupCacheOff, c.ProbeAloneOffsets = 2, true, 1
	})
	push := func(partition, id string) error {
		return e.Push(t.Context(), []queentype.Message{{Queue: "q", Partition: partition, ID: []byte(id), Value: []byte("x")}})[0].Err
	}
	for p := range long {
		for id := range 3 {
			if err := push(fmt.Sprint("long", p), fmt.Sprint(id)); err != nil {
				t.Fatal(err)
			}
		}
	}
	enginetest.CreateTopic(t, e, "short", 1)
	return e, push
}

// holdLong locks the rows of the long partitions until the returned function is called or
// the test ends.
func holdLong(t *testing.T, db *store.DB) (release func()) {
	t.Helper()
	tx, err := storetest.Pool(t, db).Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = tx.Rollback(context.Background()) })
	if _, err := tx.Exec(t.Context(), `SELECT FROM log_partitions WHERE name LIKE 'long%' FOR UPDATE`); err != nil {
		t.Fatal(err)
	}
	return func() {
		t.Helper()
		if err := tx.Rollback(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

// A long duplicate search delays the partition's next flush if other partitions are busy.
func TestLongSearchIsFollowedByCooldown(t *testing.T) {
	t.Parallel()
	db := enginetest.OpenNamed(t)
	e, push := openProbing(t, db, 1)
	release := holdLong(t, db)
	done := make(chan error, 1)
	go func() { done <- push("long0", "new") }()
	e.UntilBlocked(t)
	for began := time.Now(); time.Since(began) < writer.CooldownMax; { // its call takes longer than that
		enginetest.AppendBatch(t, e, enginetest.At("short", 0), enginetest.KafkaBatch(t, 1))
	}
	began := time.Now()
	release()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	if err := push("long0", "newer"); err != nil {
		t.Fatal(err)
	}
	if took := time.Since(began); took < writer.CooldownMax {
		t.Errorf("the next push was stored after %v", took)
	}
}
