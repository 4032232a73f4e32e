//go:build long

package storage_test

import (
	"bytes"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// noRefresh stops the background tasks that would find a deletion sooner or later.
func noRefresh(c *queen.Config) {
	c.PollMax = time.Hour
}

func mustDelete(t *testing.T, e *enginetest.Broker, name string) {
	t.Helper()
	if _, err := e.DeleteQueue(t.Context(), queentype.QueueRef{Name: name}); err != nil {
		t.Error(err)
	}
}

func TestNoBrokerServesADeletedTopic(t *testing.T) {
	t.Parallel()
	db, ctx := storetest.Isolated(t), t.Context()
	a, b := enginetest.Open(t, db, noRefresh), enginetest.Open(t, storetest.Open(t, db), noRefresh)
	// The old topic has 1 partition and 7 records. The new one has 2 and 3.
	f := func(name string, check func(name string) (got any, ok bool)) {
		t.Helper()
		enginetest.CreateTopic(t, a, name, 1)
		enginetest.AppendBatch(t, b, enginetest.At(name, 0), enginetest.KafkaBatch(t, 7))
		enginetest.FetchAll(t, b, name, "0")
		mustDelete(t, a, name)
		enginetest.CreateTopic(t, a, name, 2)
		enginetest.AppendBatch(t, a, enginetest.At(name, 0), enginetest.KafkaBatch(t, 3))
		if got, ok := check(name); !ok {
			t.Errorf("%s: %+v, want the new topic", name, got)
		}
	}
	metadata := func(name string) (any, bool) {
		got := enginetest.LookUpQueue(t, b, name)
		return got, got.Queue.Partitions == 2
	}
	f("metadata", metadata)
	f("list-offsets", func(name string) (any, bool) {
		got, err := b.Offsets(ctx, []queentype.OffsetQuery{{Partition: enginetest.At(name, 0), Timestamp: queentype.AtEnd, CurrentEpoch: -1}})
		return got, err == nil && got[0].Offset == 3
	})
	f("kafka-fetch", func(name string) (any, bool) {
		got := enginetest.ReadPartition(t, b, queentype.ReadItem{Partition: enginetest.At(name, 0), LastFetchedEpoch: -1}, 0)
		return got.HighWatermark, got.HighWatermark == 3
	})
	f("commit", func(name string) (any, bool) {
		got, err := b.CommitOffsets(ctx, "g", store.Fence{}, []queentype.Cursor{{Partition: enginetest.At(name, 0), Offset: 1}})
		return got, err == nil && got[0].Err == nil
	})
	f("produce", func(name string) (any, bool) {
		_, err := b.Append(ctx, []queentype.AppendItem{{Partition: enginetest.At(name, 1), Batch: enginetest.KafkaBatch(t, 1)}})[0].Result(ctx)
		return err, err == nil
	})
	f("http-fetch", func(name string) (any, bool) {
		got := len(enginetest.FetchAll(t, b, name, "0"))
		return got, got == 3
	})
	f("partitions", func(name string) (any, bool) {
		got, _, err := b.Partitions(ctx, name, 0, 0)
		return got, err == nil && len(got) == 2
	})
	f("pop", func(name string) (any, bool) {
		got, err := b.Pop(ctx, queentype.PopRequest{Queue: name, Batch: 10})
		return got, err == nil && len(got) == 1 && len(got[0].Messages) == 3
	})
	f("push", func(name string) (any, bool) {
		got := b.Push(ctx, []queentype.Message{{Queue: name, Partition: "1", Value: []byte("1")}})[0]
		return got.Err, got.Err == nil
	})
	f("swept", func(name string) (any, bool) {
		for {
			if done, err := db.SweepDeleted(ctx, 1000, 1<<20); err != nil {
				return err, false
			} else if done {
				return metadata(name)
			}
		}
	})
}

// The response to a catalog query arrives after the queue it describes was deleted.
func TestASlowLookupDoesNotBringADeletedQueueBack(t *testing.T) {
	t.Parallel()
	for _, path := range []string{"reload", "new-partition"} {
		t.Run(path, func(t *testing.T) {
			t.Parallel()
			db := storetest.Isolated(t)
			var hold atomic.Pointer[[]byte]
			held, release := make(chan struct{}), make(chan struct{})
			e := enginetest.Open(t, storetest.Intercept(t, db, func(request []byte) bool {
				if text := hold.Load(); text != nil && bytes.Contains(request, *text) && hold.CompareAndSwap(text, nil) {
					close(held)
					<-release
				}
				return true
			}), noRefresh)
			enginetest.PushOne(t, e, "q", "a")
			old := enginetest.LookUpQueue(t, e, "q").Queue.TopicID
			var wg sync.WaitGroup
			wg.Go(func() {
				if text := []byte(path); path == "reload" {
					text = old[:]
					hold.Store(&text)
					enginetest.ReadPartition(t, e, queentype.ReadItem{Partition: enginetest.At("q", 9)}, 0)
				} else {
					hold.Store(&text)
					if err := e.Push(t.Context(), []queentype.Message{{Queue: "q", Partition: path, Value: []byte("1")}})[0].Err; err != nil {
						t.Errorf("push: %v, want it to create the queue again", err)
					}
				}
			})
			<-held
			deleted := make(chan struct{})
			wg.Go(func() { mustDelete(t, e, "q"); close(deleted) })
			for {
				if left, err := db.AllQueues(t.Context()); err != nil || len(left) == 0 {
					break
				}
			}
			select {
			case <-deleted:
			case <-time.After(500 * time.Millisecond): // the deletion may wait for the lookup
			}
			close(release)
			wg.Wait()
			if got := enginetest.LookUpQueue(t, e, "q"); got.Queue.TopicID == old {
				t.Error("the deleted queue is back")
			}
		})
	}
}

func TestAPausedBrokerNeitherBlocksNorMissesADeletion(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	var pause sync.RWMutex
	a := enginetest.Open(t, db, noRefresh)
	b := enginetest.Open(t, storetest.Intercept(t, db, func([]byte) bool {
		pause.RLock()
		defer pause.RUnlock()
		return true
	}), noRefresh)
	enginetest.PushOne(t, b, "q", "a")
	pause.Lock()
	mustDelete(t, a, "q")
	pause.Unlock()
	if err := enginetest.LookUpQueue(t, b, "q").Err; !errors.Is(err, queentype.ErrUnknownQueue) {
		t.Errorf("%v, want ErrUnknownQueue", err)
	}
}

func TestCachedMetadataIsServedDuringAnOutage(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	var down atomic.Bool
	a := enginetest.Open(t, db)
	b := enginetest.Open(t, storetest.Intercept(t, db, func([]byte) bool { return !down.Load() }))
	b.StartTasks("catalog") // its failures must not empty the cache
	enginetest.PushOne(t, b, "kept", "a")
	enginetest.PushOne(t, b, "deleted", "a")
	down.Store(true)
	mustDelete(t, a, "deleted")
	if err := enginetest.LookUpQueue(t, b, "kept").Err; err != nil {
		t.Error(err)
	}
	down.Store(false)
	poll.Until(t, "the deletion is noticed", func() bool {
		got, err := b.Queues(t.Context(), []queentype.QueueRef{{Name: "deleted"}})
		return err == nil && errors.Is(got[0].Err, queentype.ErrUnknownQueue)
	})
}

func TestADeletionEndsWaitingFetchesAtEveryBroker(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	a, b := enginetest.Open(t, db), enginetest.Open(t, storetest.Open(t, db)).StartTasks("catalog")
	enginetest.CreateTopic(t, a, "t", 1)
	var wg sync.WaitGroup
	for _, e := range []*enginetest.Broker{a, b} {
		wg.Go(func() {
			got := enginetest.ReadPartition(t, e, queentype.ReadItem{Partition: enginetest.At("t", 0), LastFetchedEpoch: -1}, 20*time.Second)
			if !errors.Is(got.Err, queentype.ErrUnknownQueue) {
				t.Errorf("%v, want ErrUnknownQueue", got.Err)
			}
		})
		e.UntilWaiting(t)
	}
	mustDelete(t, a, "t")
	wg.Wait()
}

func TestDeleteQueuesReportsEachQueue(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.CreateTopic(t, e, "a", 1)
	enginetest.CreateTopic(t, e, "b", 1)
	got := e.DeleteQueues(t.Context(), []queentype.QueueRef{{Name: "a"}, {Name: "missing"}, {TopicID: enginetest.LookUpQueue(t, e, "b").Queue.TopicID}})
	if got[0].Queue.Name != "a" || !errors.Is(got[1].Err, queentype.ErrUnknownQueue) || got[2].Queue.Name != "b" {
		t.Errorf("%+v, want a, ErrUnknownQueue and b", got)
	}
	if left, err := e.AllQueues(t.Context()); err != nil || len(left) != 0 {
		t.Errorf("%d queues are left, %v", len(left), err)
	}
}
