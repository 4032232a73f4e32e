package cluster

import (
	"testing"

	"github.com/google/uuid"
	"pgregory.net/rapid"

	"queenmq/store"
)

// If the hash changed, brokers of different versions would both coordinate a group. The
// expected values come from python-xxhash.
func TestSlotOfAGroupNeverChanges(t *testing.T) {
	t.Parallel()
	for group, want := range map[string]int{"": 2, "g": 23, "orders": 59, "grüße": 45} {
		if got := slotOf(group); got != want {
			t.Errorf("slot of %q is %d, want %d", group, got, want)
		}
	}
}

// A broker that joins or leaves moves no slot between other brokers.
func TestMembershipChangeMovesOnlyThatBrokersSlots(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		ids := rapid.SliceOfNDistinct(rapid.Int32Range(1, 1000), 2, 12, rapid.ID[int32]).Draw(t, "ids")
		var live []store.BrokerRow
		for _, id := range ids {
			live = append(live, store.BrokerRow{ID: id, Instance: uuid.UUID{0: 1, 14: byte(id >> 8), 15: byte(id)}})
		}
		last := live[len(live)-1].Instance
		for slot := range store.GroupSlots {
			before, after := ownerOf(slot, live[:len(live)-1]), ownerOf(slot, live)
			if before != after && after != last {
				t.Fatalf("slot %d moved from %v to %v when %v joined", slot, before, after, last)
			}
		}
	})
}

// Brokers that apply slotMoves converge without taking a slot from a live broker.
func TestSlotsConverge(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		var slots [store.GroupSlots]store.SlotRow
		var live []store.BrokerRow
		alive := func(owner uuid.UUID) bool {
			for _, b := range live {
				if b.Instance == owner {
					return true
				}
			}
			return false
		}
		step := func(self uuid.UUID) int {
			moves := slotMoves(self, &slots, live)
			for slot, to := range moves {
				if had := slots[slot].Owner; had != self && alive(had) {
					t.Fatalf("%v takes slot %d from %v, which is alive", self, slot, had)
				}
				slots[slot] = store.SlotRow{Owner: to, Epoch: slots[slot].Epoch + 1}
			}
			return len(moves)
		}
		for range rapid.IntRange(1, 6).Draw(t, "changes") {
			if len(live) > 1 && rapid.Bool().Draw(t, "one dies") {
				i := rapid.IntRange(0, len(live)-1).Draw(t, "who")
				live = append(live[:i:i], live[i+1:]...)
			} else {
				id := int32(len(live)*100) + rapid.Int32Range(1, 99).Draw(t, "id")
				live = append(live, store.BrokerRow{ID: id, Instance: uuid.New()})
			}
			for _, b := range live {
				step(b.Instance)
			}
			for _, b := range live {
				if n := step(b.Instance); n != 0 {
					t.Fatalf("%d slots still move", n)
				}
			}
			for slot, s := range slots {
				if s.Owner != ownerOf(slot, live) {
					t.Fatalf("slot %d is %v's", slot, s.Owner)
				}
			}
		}
	})
}
