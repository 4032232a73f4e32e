package sharegroup

import (
	"slices"

	"github.com/google/uuid"
)

// Assignor is Kafka's name for the only assignor of share groups.
const Assignor = "simple"

// assign replaces the members' assignments. In each topic, every partition gets a subscriber
// and every subscriber a partition, as evenly as possible. Partitions stay where they are if
// they can, because a moved partition may be idle until its new member's next heartbeat.
func assign(members []*Member) {
	var topics []uuid.UUID
	subscribers, partitions := map[uuid.UUID][]*Member{}, map[uuid.UUID]int{}
	previous := make(map[*Member]Assignment, len(members))
	for _, m := range members {
		previous[m], m.Assignment = m.Assignment, Assignment{}
		for _, t := range m.Subscription.Topics {
			if subscribers[t.ID] == nil {
				topics = append(topics, t.ID)
			}
			subscribers[t.ID] = append(subscribers[t.ID], m)
			partitions[t.ID] = max(partitions[t.ID], int(t.Partitions)) // members learn of new partitions one by one
		}
	}
	for n, id := range topics {
		ms := subscribers[id]
		memberOf, partitionOf := slices.Repeat([]int{unplaced}, partitions[id]), slices.Repeat([]int{unplaced}, len(ms))
		for i, m := range ms {
			for _, p := range previous[m][id] {
				if int(p) < len(memberOf) {
					memberOf[p], partitionOf[i] = i, int(p)
				}
			}
		}
		if len(ms) > len(memberOf) {
			for i, p := range balance(partitionOf, len(memberOf), n) {
				ms[i].Assignment[id] = []int32{int32(p)}
			}
			continue
		}
		for p, i := range balance(memberOf, len(ms), n) {
			ms[i].Assignment[id] = append(ms[i].Assignment[id], int32(p))
		}
	}
}

const unplaced = -1

// balance updates and returns binOf, the bin of each item, so that the sizes of the bins
// differ by at most one. It moves as few items as possible, and fills bins starting at first.
func balance(binOf []int, bins, first int) []int {
	base, extras := len(binOf)/bins, len(binOf)%bins
	sizes := make([]int, bins)
	add := func(bin int) bool {
		if sizes[bin] > base || sizes[bin] == base && extras == 0 {
			return false
		}
		sizes[bin]++
		if sizes[bin] > base {
			extras--
		}
		return true
	}
	for item, bin := range binOf {
		if bin != unplaced && !add(bin) {
			binOf[item] = unplaced
		}
	}
	next := first % bins
	for item, bin := range binOf {
		if bin == unplaced {
			for !add(next) {
				next = (next + 1) % bins
			}
			binOf[item] = next
		}
	}
	return binOf
}
