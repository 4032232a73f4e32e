//go:build long

package consume_test

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// coordinated stands in for the Kafka listener: it stores the members of groups and commits for them.
type coordinated struct {
	*enginetest.Broker
	t *testing.T
}

func openCoordinated(t *testing.T) coordinated {
	e := coordinated{enginetest.Open(t, storetest.Isolated(t)), t}
	enginetest.CreateTopic(t, e.Broker, "t", 1)
	enginetest.AppendBatch(t, e.Broker, enginetest.At("t", 0), enginetest.KafkaBatch(t, 10))
	return e
}

// join replaces the records of a slot with one member for each group, and returns the slot's fence.
func (e coordinated) join(ids ...string) store.Fence {
	e.t.Helper()
	records := store.SlotRecords{Version: store.ReplaceRecords}
	for _, id := range ids {
		records.Records = append(records.Records, store.GroupRecord{Group: id, Value: []byte("group")}, store.GroupRecord{Group: id, Key: 1, Value: []byte("member")})
	}
	records.Fence = e.fence(ids[0])
	if _, err := e.WriteGroupRecords(e.t.Context(), records); err != nil {
		e.t.Fatal(err)
	}
	return records.Fence
}

func (e coordinated) fence(id string) store.Fence {
	e.t.Helper()
	if err := e.Brokers.Round(e.t.Context()); err != nil {
		e.t.Fatal(err)
	}
	return e.Coordinator(id).Fence
}

func (e coordinated) commit(id string, fence store.Fence, offset int64) error {
	return enginetest.ErrorOf(e.CommitOffsets(e.t.Context(), id, fence, []queentype.Cursor{{Partition: enginetest.At("t", 0), Offset: offset, Epoch: -1}}))
}

// state returns a group's offset, and the groups that a coordinator would load from its slot.
func (e coordinated) state(id string) string {
	e.t.Helper()
	offsets, err := e.FetchOffsets(e.t.Context(), id, []queentype.PartitionRef{enginetest.At("t", 0)})
	slots, readErr := e.ReadGroupRecords(e.t.Context(), []store.Fence{e.fence(id)})
	if err := errors.Join(err, readErr); err != nil {
		e.t.Fatal(err)
	}
	groups := map[string]bool{}
	for _, r := range slots[0].Records {
		groups[r.Group] = true
	}
	return fmt.Sprint(offsets[0].Offset, groups)
}

func (e coordinated) neighbor(id string) string {
	for i := 0; ; i++ {
		if other := fmt.Sprint("neighbor-", i); e.Coordinator(other).Slot == e.Coordinator(id).Slot {
			return other
		}
	}
}

func TestSeekAndForcedDeletionFenceOnlyTheGroupsMembers(t *testing.T) {
	t.Parallel()
	e, ctx := openCoordinated(t), t.Context()
	changes := map[int64]func(name string) error{
		0: func(name string) error {
			return enginetest.ErrorOf(e.Seek(ctx, name, "t", "", queentype.SeekTo{Start: true}))
		},
		-1: func(name string) error {
			return e.DeleteGroupOffsets(ctx, queentype.GroupDeletion{Group: name, Force: true})
		},
	}
	for _, id := range []string{"g", "", "a\x00b"} {
		name, _ := queentype.StoredGroupName(id)
		for offset, change := range changes {
			neighbor := e.neighbor(id)
			fence := e.join(id, neighbor)
			if err := errors.Join(e.commit(id, fence, 5), change(name)); err != nil {
				t.Fatal(err)
			}
			if err := e.commit(id, fence, 6); !errors.Is(err, queentype.ErrNotCoordinator) {
				t.Errorf("%q: a removed member's commit: %v", id, err)
			}
			if got, want := e.state(id), fmt.Sprint(offset, map[string]bool{neighbor: true}); got != want {
				t.Errorf("%q: offset and stored groups %q, want %q", id, got, want)
			}
			// Without members, the other groups of the slot are not disturbed.
			fence = e.fence(id)
			if err := errors.Join(e.commit(id, fence, 7), change(name), e.commit(neighbor, fence, 1)); err != nil {
				t.Errorf("%q without members: %v", id, err)
			}
		}
	}
}

func TestDeletionIsRefusedWhileMembersAreStored(t *testing.T) {
	t.Parallel()
	e, ctx := openCoordinated(t), t.Context()
	fence := e.join("g")
	for _, committed := range []int64{-1, 5} {
		for _, queue := range []string{"", "t"} {
			if err := e.DeleteGroupOffsets(ctx, queentype.GroupDeletion{Group: "g", Queue: queue}); !errors.Is(err, queentype.ErrGroupNotEmpty) {
				t.Errorf("from %q: %v", queue, err)
			}
		}
		if got, want := e.state("g"), fmt.Sprint(committed, " map[g:true]"); got != want {
			t.Errorf("after the refusals: %s, want %s", got, want)
		}
		if err := e.commit("g", fence, 5); err != nil {
			t.Fatal(err)
		}
	}
	err := e.DeleteGroupOffsets(ctx, queentype.GroupDeletion{Group: "g", Queue: "t", IgnoreMembers: true})
	if got := e.state("g"); err != nil || got != "-1 map[g:true]" {
		t.Errorf("ignoring members: %s, %v", got, err)
	}
	if err := e.DeleteGroupOffsets(ctx, queentype.GroupDeletion{Group: "g", Force: true}); err != nil {
		t.Errorf("a group with members and no offsets: %v", err)
	}
}

func TestForcedDeletionEndsLeasesOfBusyConsumers(t *testing.T) {
	t.Parallel()
	e, ctx := openCoordinated(t), t.Context()
	for p := range 8 {
		enginetest.PushTo(t, e.Broker, "q", fmt.Sprint(p), 3)
	}
	for group, ordered := range map[string]*bool{"": nil, "ordered": nil, "unordered": new(false)} {
		pop := queentype.PopRequest{Queue: "q", Group: group, Ordered: ordered, Batch: 1, Lease: time.Hour}
		held, elsewhere := enginetest.PopBatch(t, e.Broker, pop), pop
		elsewhere.Queue = "t"
		kept := enginetest.PopBatch(t, e.Broker, elsewhere)
		d := queentype.GroupDeletion{Group: group, Queue: "q"}
		if err := e.DeleteGroupOffsets(ctx, d); !errors.Is(err, queentype.ErrGroupNotEmpty) {
			t.Errorf("%q with a lease: %v", group, err)
		}
		d.Force = true
		if err := e.DeleteGroupOffsets(ctx, d); err != nil {
			t.Fatalf("%q: %v", group, err)
		}
		ack := queentype.Ack{PartitionID: held.PartitionID, Group: group, LeaseID: held.LeaseID, TransactionID: held.Messages[0].TransactionID, Status: queentype.AckCompleted}
		if err := e.Ack(ctx, []queentype.Ack{ack})[0].Err; !errors.Is(err, queentype.ErrLeaseLost) {
			t.Errorf("%q: an ack after the deletion: %v", group, err)
		}
		enginetest.AckAll(t, e.Broker, kept, queentype.AckCompleted)

		for range 10 {
			enginetest.PopBatch(t, e.Broker, pop)
			var consumers sync.WaitGroup
			for range 3 {
				consumers.Go(func() {
					if _, err := e.Pop(ctx, pop); err != nil {
						t.Errorf("%q: a pop beside the deletion: %v", group, err)
					}
				})
			}
			if err := e.DeleteGroupOffsets(ctx, d); err != nil {
				t.Errorf("%q beside pops: %v", group, err)
			}
			consumers.Wait()
		}
	}
}

func TestOtherKindsOfGroupCannotTakeTheNameOfAGroupWithMembers(t *testing.T) {
	t.Parallel()
	e, ctx := openCoordinated(t), t.Context()
	unordered := func(group string) error {
		return enginetest.ErrorOf(e.Pop(ctx, queentype.PopRequest{Queue: "t", Group: group, Ordered: new(false), Batch: 1}))
	}
	fence := e.join("g")
	fetched, err := e.ShareFetch(ctx, queentype.ShareFetchRequest{
		Consumer: queentype.ShareConsumer{Group: "g", Member: "m"}, Partitions: []queentype.PartitionRef{enginetest.At("t", 0)}, MaxRecords: 1, MaxBytes: 1000,
	})
	if err == nil {
		err = fetched.Partitions[0].Err
	}
	for kind, err := range map[string]error{"share": err, "unordered": unordered("g")} {
		if !errors.Is(err, queentype.ErrGroupType) {
			t.Errorf("%s: %v", kind, err)
		}
	}
	if err := e.commit("g", fence, 5); err != nil {
		t.Errorf("a member's commit: %v", err)
	}

	// A consumer that joins later does not lock out an existing unordered group, at any broker.
	if err := unordered("jobs"); err != nil {
		t.Fatal(err)
	}
	e.join("jobs")
	e.Broker = enginetest.Open(t, storetest.Open(t, e.DB))
	if err := unordered("jobs"); err != nil {
		t.Errorf("an existing unordered group: %v", err)
	}
}
