package cluster

import (
	"slices"

	"github.com/google/uuid"
	"github.com/zeebo/xxh3"

	"queenmq/queen/queentype"
	"queenmq/store"
)

// slotOf returns a group's slot. Brokers of all versions must agree, so the hash must
// never change.
//
// Slots let one heartbeat per broker cover all its groups, whereas leases would need a
// periodic write for each. Session advisory locks would be lost with a connection, even
// though the broker is still alive.
func slotOf(group string) int {
	return int(xxh3.HashString(group) % store.GroupSlots)
}

// KafkaGroup returns the Kafka consumer group that shares the offsets stored under a name, or
// nil for the default group.
func KafkaGroup(name string) *store.KafkaGroup {
	if name == queentype.DefaultGroup {
		return nil
	}
	id := queentype.KafkaGroupID(name)
	return &store.KafkaGroup{ID: id, Slot: slotOf(id)}
}

// slotCandidates returns the live brokers that may own slots: those with an address, or all
// if none has one.
func slotCandidates(live []store.BrokerRow) []store.BrokerRow {
	if !slices.ContainsFunc(live, store.BrokerRow.HasAddress) {
		return live
	}
	return slices.DeleteFunc(slices.Clone(live), func(b store.BrokerRow) bool { return !b.HasAddress() })
}

// ownerOf picks a slot's owner by rendezvous hashing. It returns zero if live is empty.
func ownerOf(slot int, live []store.BrokerRow) uuid.UUID {
	var best uuid.UUID
	var highest uint64
	for _, b := range live {
		if h := mix(mix(uint64(slot)+1) ^ uint64(uint32(b.ID))); best == uuid.Nil || h > highest {
			best, highest = b.Instance, h
		}
	}
	return best
}

// mix is the splitmix64 finalizer.
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// slotMoves returns the new owner of each misplaced slot that self may move: its own and
// those of dead brokers. Other live brokers move their own slots.
func slotMoves(self uuid.UUID, slots *[store.GroupSlots]store.SlotRow, live []store.BrokerRow) map[int]uuid.UUID {
	alive := make(map[uuid.UUID]bool, len(live))
	for _, b := range live {
		alive[b.Instance] = true
	}
	moves := make(map[int]uuid.UUID)
	for i, s := range slots {
		to := ownerOf(i, live)
		if s.Owner != to && (s.Owner == self || !alive[s.Owner]) {
			moves[i] = to
		}
	}
	return moves
}
