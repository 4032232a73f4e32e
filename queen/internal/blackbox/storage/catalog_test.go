//go:build long

package storage_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"queenmq/queen"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// In a new database epoch, a partition is lost and its number is reused.
func TestEpochChangeEvictsLostPartitions(t *testing.T) {
	t.Parallel()
	db := enginetest.OpenNamed(t)
	c := catalog.New(db, 10)
	for _, name := range []string{"kept", "lost"} {
		if _, err := c.EnsurePartition(t.Context(), "q", name); err != nil {
			t.Fatal(err)
		}
	}
	if err := c.Refresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	pool := storetest.Pool(t, db)
	for _, sql := range []string{
		`UPDATE log_partitions SET name = 'other' WHERE name = 'lost'`,
		`UPDATE queues SET max_message_bytes = 2048, version = version - 1`,
		`UPDATE cluster SET timeline = 0`,
		`SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'queen/' || '` + db.Config().Application + `'`,
	} {
		if _, err := pool.Exec(t.Context(), sql); err != nil {
			t.Fatal(err)
		}
	}
	for before := db.Incarnation().Epoch; db.Incarnation().Epoch == before; { // until the pool detects its dead connections
		_ = c.Refresh(t.Context())
	}
	if err := c.Refresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	p, err := c.Partition(t.Context(), enginetest.At("q", 1))
	if err != nil {
		t.Fatal(err)
	}
	if p.Name != "other" {
		t.Errorf("partition 1 is %q, want the other one", p.Name)
	}
	if got := p.Queue.Describe().Options.MaxMessageBytes; got != 2048 {
		t.Errorf("MaxMessageBytes is %d, want 2048", got)
	}
}

// All the new partitions of a queue are created in one commit.
func TestPushCreatesPartitionsInOneCall(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	version := func() int64 {
		t.Helper()
		v, err := e.DB.CatalogVersion(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
	var msgs []queentype.Message
	for i := range 50 {
		msgs = append(msgs, queentype.Message{Queue: []string{"a", "b"}[i%2], Partition: fmt.Sprint(i / 4), Value: []byte("x")})
	}
	msgs[8].Partition = "bad\x00name"
	msgs[9].Partition = "" // Default
	before := version()
	for i, r := range e.Push(t.Context(), msgs) {
		if i == 8 && r.Err == nil || i != 8 && r.Err != nil {
			t.Errorf("message %d: %+v", i, r)
		}
	}
	if n := version() - before; n != 2 {
		t.Errorf("the catalog changed %d times for new partitions of two queues, want twice", n)
	}
	for name, want := range map[string]string{"a": "0", "b": "0"} {
		q := e.Catalog.Cached(queentype.QueueRef{Name: name})
		if got := q.Partition(0).Name; got != want {
			t.Errorf("partition 0 of %q is %q, want that of its first message", name, got)
		}
	}
	if q := e.Catalog.Cached(queentype.QueueRef{Name: "b"}); q.PartitionByName(queentype.DefaultPartition) == nil {
		t.Error("a message without a partition found no Default")
	}
}

// A name that PostgreSQL would reject is unknown and does not fail the other items.
func TestInvalidQueueNameIsUnknown(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	enginetest.CreateTopic(t, enginetest.Open(t, db), "t", 1)
	e := enginetest.Open(t, storetest.Open(t, db)) // cold cache
	got, err := e.Queues(t.Context(), []queentype.QueueRef{{Name: "a\x00b"}, {Name: "t"}, {Name: "\xff"}})
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []error{queentype.ErrUnknownQueue, nil, queentype.ErrUnknownQueue} {
		if !errors.Is(got[i].Err, want) {
			t.Errorf("%d: %v, want %v", i, got[i].Err, want)
		}
	}
}

// A failed lookup must not count as a missing queue. A message without a partition would
// then go to Default, which a fixed queue lacks.
func TestFailedLookupIsNotAMissingQueue(t *testing.T) {
	t.Parallel()
	l, db := enginetest.OpenThroughProxy(t)
	enginetest.CreateTopic(t, enginetest.Open(t, storetest.Open(t, db)), "lost-look-up", 3)
	e := enginetest.Open(t, db, func(c *queen.Config) { c.WriteTimeout = time.Nanosecond }) // so that the lookup is not retried
	l.Lose("lost-look-up")
	p := e.Push(t.Context(), []queentype.Message{{Queue: "lost-look-up", Value: []byte("1")}})[0]
	if l.Count() != 1 || !errors.Is(p.Err, queentype.ErrUnavailable) {
		t.Errorf("%d responses were lost; %v, want ErrUnavailable", l.Count(), p.Err)
	}
	if p := e.Push(t.Context(), []queentype.Message{{Queue: "lost-look-up", Value: []byte("1")}})[0]; p.Err != nil {
		t.Error(p.Err)
	}
}

// The deleting broker has cached an older, deleted queue of the same name.
func TestDeleteByNameIgnoresStaleCache(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	stale := enginetest.Open(t, db)
	other := enginetest.Open(t, storetest.Open(t, db))
	push := func(e *enginetest.Broker) {
		t.Helper()
		if got := e.Push(t.Context(), []queentype.Message{{Queue: "q", ID: []byte("a"), Value: []byte("1")}})[0]; got.Status != queentype.Queued {
			t.Fatalf("%+v, want queued", got)
		}
	}
	push(stale)
	if _, err := other.DeleteQueue(t.Context(), queentype.QueueRef{Name: "q"}); err != nil {
		t.Fatal(err)
	}
	push(other)
	now, err := other.Queues(t.Context(), []queentype.QueueRef{{Name: "q"}})
	if err != nil || now[0].Err != nil {
		t.Fatal(err, now[0].Err)
	}
	got, err := stale.DeleteQueue(t.Context(), queentype.QueueRef{Name: "q"})
	if err != nil || got.TopicID != now[0].Queue.TopicID {
		t.Fatalf("deleted %s, %v; want %s, which has the name now", got.TopicID, err, now[0].Queue.TopicID)
	}
	if _, err := stale.DeleteQueue(t.Context(), queentype.QueueRef{Name: "q"}); !errors.Is(err, queentype.ErrUnknownQueue) {
		t.Errorf("once more: %v, want an unknown queue", err)
	}
	if _, err := other.DeleteQueue(t.Context(), queentype.QueueRef{TopicID: now[0].Queue.TopicID}); !errors.Is(err, queentype.ErrUnknownQueueID) {
		t.Errorf("by its id through another broker: %v, want an unknown queue", err)
	}
}

// Otherwise each turn between a large queue and any other would read all its partitions again.
func TestLargestQueueDoesNotCountTowardTheCacheLimit(t *testing.T) {
	t.Parallel()
	c := catalog.New(storetest.Isolated(t), 4)
	grow := func(queue string, partitions int) {
		t.Helper()
		for i := range partitions {
			if _, err := c.EnsurePartition(t.Context(), queue, fmt.Sprint(i)); err != nil {
				t.Fatal(err)
			}
		}
	}
	cached := func() (names string) {
		for _, name := range []string{"a", "b", "c", "d"} {
			if c.Cached(queentype.QueueRef{Name: name}) != nil {
				names += name
			}
		}
		return names
	}
	grow("b", 6)
	grow("a", 2)
	grow("c", 2)
	if got := cached(); got != "abc" {
		t.Errorf("the cache has %q, want the large queue b beside a and c", got)
	}
	grow("d", 4)
	if got := cached(); got != "bd" {
		t.Errorf("the cache has %q, want b and d: the limit applies to the others", got)
	}
	grow("d", 7)
	grow("a", 1)
	if got := cached(); got != "ad" {
		t.Errorf("the cache has %q, want a and d: only one queue is exempt", got)
	}
}
