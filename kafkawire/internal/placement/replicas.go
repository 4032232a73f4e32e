package placement

import (
	"fmt"
	"slices"

	"queenmq/queen"
)

// Replicas describes the replicas of a topic's partitions. They hold no data, and exist so that
// tools read back the replication factor that they asked for.
//
// The count never depends on the live brokers, or a restart would look like a changed topic. If there
// are too few, the lowest unused ids fill the list. Clients expect replicas that are not
// among the brokers, because Kafka lists those that are down. They do not expect repeated ids.
type Replicas struct {
	factor int
	ring   []int32 // the ids in ascending order, twice
}

// NewReplicas returns the replicas for a replication factor.
func NewReplicas(factor int, live []queen.Broker) Replicas {
	ids := replicaIDs(factor, live)
	return Replicas{factor, slices.Concat(ids, ids)}
}

// Of returns the replicas of a partition. Its live leader is first, and so is the preferred leader.
// The caller must not change them.
func (r Replicas) Of(leader int32) []int32 {
	i := slices.Index(r.ring, leader)
	return r.ring[i : i+r.factor : i+r.factor]
}

func replicaIDs(factor int, live []queen.Broker) []int32 {
	ids := make([]int32, len(live), max(len(live), factor))
	for i, b := range live {
		ids[i] = b.ID
	}
	for id := int32(1); len(ids) < factor; id++ {
		if !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// CheckReplicas requires distinct ids that Metadata can list, for a topic's present factor or for
// their own count. So a tool can send back what it has read.
func CheckReplicas(replicas []int32, factor int, live []queen.Broker) error {
	ids := replicaIDs(max(factor, len(replicas)), live)
	for i, id := range replicas {
		switch {
		case slices.Contains(replicas[:i], id):
			return fmt.Errorf("broker %d is listed twice", id)
		case !slices.Contains(ids, id):
			return fmt.Errorf("broker %d is not live; choose from %v", id, ids)
		}
	}
	return nil
}
