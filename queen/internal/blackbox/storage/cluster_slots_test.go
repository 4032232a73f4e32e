//go:build long

package storage_test

import (
	"errors"
	"fmt"
	"testing"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// groupOf returns a group that e coordinates.
func groupOf(t *testing.T, e *enginetest.Broker) string {
	t.Helper()
	var name string
	poll.Until(t, "it coordinates a group", func() bool {
		for i := range 1000 {
			name = fmt.Sprint("group-", i)
			if e.Coordinator(name).Mine {
				return true
			}
		}
		return false
	})
	return name
}

// awaitCoordinator waits until the group's coordinator satisfies ok.
func awaitCoordinator(t *testing.T, e *enginetest.Broker, group, what string, ok func(queentype.Coordination) bool) queentype.Coordination {
	t.Helper()
	var c queentype.Coordination
	poll.NoError(t, what, func() error {
		c = e.Coordinator(group)
		if !ok(c) {
			return fmt.Errorf("got %+v", c)
		}
		return nil
	})
	return c
}

// A new broker gets its share of the slots, both brokers agree on the coordinators, and
// resigning returns the slots.
func TestSlotsAreSharedAndReturned(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	a := enginetest.Open(t, db)
	enginetest.CreateTopic(t, a, "t", 1)
	c := awaitCoordinator(t, a, "any", "coordinated locally", func(c queentype.Coordination) bool { return c.Mine })
	if !c.Known || c.Broker.ID != a.Cluster().Self || c.Epoch != 1 {
		t.Fatalf("alone: %+v", c)
	}
	if got := a.Cluster().Brokers[0].Slots; got != store.GroupSlots {
		t.Fatalf("a single broker owns %d slots", got)
	}
	b := enginetest.Open(t, storetest.Open(t, db))
	group := groupOf(t, b)
	at := awaitCoordinator(t, a, group, "coordinated by the second broker", func(c queentype.Coordination) bool { return c.Known && !c.Mine })
	if at.Broker.ID != b.Cluster().Self || at.Epoch != b.Coordinator(group).Epoch || at.Epoch < 2 {
		t.Fatalf("the brokers disagree: %+v and %+v", at, b.Coordinator(group))
	}
	commit := func(e *enginetest.Broker, fence store.Fence, offset int64) error {
		t.Helper()
		got, err := e.CommitOffsets(t.Context(), group, fence, []queentype.Cursor{{Partition: queentype.PartitionRef{Queue: queentype.QueueRef{Name: "t"}}, Offset: offset, Epoch: -1}})
		if err == nil {
			err = got[0].Err
		}
		return err
	}
	if err := commit(b, b.Coordinator(group).Fence, 7); err != nil {
		t.Fatal(err)
	}
	// The previous coordinator is fenced.
	if err := commit(a, store.Fence{Slot: at.Slot, Epoch: 1}, 3); !errors.Is(err, queentype.ErrNotCoordinator) {
		t.Fatalf("a commit under an old epoch: %v", err)
	}
	if err := a.DeleteGroup(t.Context(), group, store.Fence{Slot: at.Slot, Epoch: 1}); !errors.Is(err, queentype.ErrNotCoordinator) {
		t.Fatalf("a deletion under an old epoch: %v", err)
	}
	had := b.Coordinator(group).Fence
	if err := b.Resign(t.Context()); err != nil {
		t.Fatal(err)
	}
	if c := b.Coordinator(group); c.Mine {
		t.Fatalf("after it resigned: %+v", c)
	}
	now := awaitCoordinator(t, a, group, "coordinated locally again", func(c queentype.Coordination) bool { return c.Mine })
	if err := commit(b, had, 4); !errors.Is(err, queentype.ErrNotCoordinator) {
		t.Fatalf("commit by the resigned broker: %v", err)
	}
	if got, err := a.FetchOffsets(t.Context(), group, nil); err != nil || len(got) != 1 || got[0].Offset != 7 {
		t.Fatalf("%+v, %v; want offset 7", got, err)
	}
	if err := commit(a, now.Fence, 8); err != nil {
		t.Fatal(err)
	}
	if err := b.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	if live, err := db.LiveBrokers(t.Context()); err != nil || len(live) != 1 {
		t.Fatalf("%d brokers are listed, %v: the one that resigned came back", len(live), err)
	}
}

// A broker with an expired heartbeat coordinates no group. After the next heartbeat it
// resumes in the same epoch.
func TestCoordinatorStopsWhenHeartbeatExpires(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	mine := func(c queentype.Coordination) bool { return c.Mine }
	before := awaitCoordinator(t, e, "g", "coordinated locally", mine)
	resume := e.Brokers.ExpireLease()
	if c := e.Coordinator("g"); !c.InDoubt || c.Mine || c.Known {
		t.Fatalf("in doubt: %+v", c)
	}
	resume()
	if c := awaitCoordinator(t, e, "g", "coordinated locally again", mine); c != before {
		t.Fatalf("coordinator changed from %+v to %+v", before, c)
	}
}

func TestDrainingBrokerRedirectsAndRemainsAWriter(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	a := enginetest.Open(t, db)
	b := enginetest.Open(t, storetest.Open(t, db))
	group := groupOf(t, b)
	if err := errors.Join(b.Drain(t.Context()), b.Ready(t.Context()), a.Brokers.Round(t.Context())); err != nil {
		t.Fatal(err)
	}
	if !a.Brokers.Alone() || b.Brokers.Alone() {
		t.Fatalf("alone: the remaining broker %t, the draining broker %t", a.Brokers.Alone(), b.Brokers.Alone())
	}
	awaitCoordinator(t, a, group, "taken over", func(c queentype.Coordination) bool { return c.Mine })
	b.Brokers.ExpireLease()()
	awaitCoordinator(t, b, group, "redirected", func(c queentype.Coordination) bool { return c.Known && !c.Mine })
	if sole, err := a.Brokers.SoleBroker(t.Context()); err != nil || sole != (store.Registrations{}) {
		t.Errorf("the remaining broker takes itself for the only writer: %+v, %v", sole, err)
	}
}

func TestSlotsDoNotReturnToABrokerThatLeftDuringARound(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	a := enginetest.Open(t, db)
	b := enginetest.Open(t, storetest.Open(t, db))
	groupOf(t, b)
	defer b.Brokers.ExpireLease()()
	tx, err := storetest.Pool(t, db).Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer tx.Rollback(t.Context()) //nolint:errcheck // it is committed unless the test fails
	if _, err := tx.Exec(t.Context(), `LOCK TABLE group_slots`); err != nil {
		t.Fatal(err)
	}
	a.UntilBlocked(t) // its round reads the slots
	_, err = tx.Exec(t.Context(), `WITH resigned AS (DELETE FROM brokers WHERE id <> $1)
		UPDATE group_slots SET owner = (SELECT instance FROM brokers WHERE id = $1), epoch = 100`, a.Cluster().Self)
	if err := errors.Join(err, tx.Commit(t.Context()), a.Brokers.Round(t.Context())); err != nil {
		t.Fatal(err)
	}
	if n := enginetest.Query[int](t, db, `SELECT count(*) FROM group_slots WHERE epoch <> 100`); n != 0 {
		t.Errorf("%d slots moved again", n)
	}
}
