package placement

import (
	"fmt"
	"slices"

	"queenmq/queen/queentype"
)

// Replicas describes the replicas of a topic's partitions. They hold no data, and exist so that
// tools read back the replication factor that they asked for.
//
// The count never depends on the live brokers, or a restart would look like a changed topic. If there
// are too few, their ids are repeated. An id without a broker would crash older clients that wrap
// librdkafka, and fail the requests that go to each replica.
type Replicas struct {
	factor int
	ring   []int32 // the live ids in ascending order, repeated so that factor ids follow each
}

// NewReplicas returns the replicas for a replication factor. live must not be empty.
func NewReplicas(factor int, live []queentype.Broker) Replicas {
	return Replicas{factor, slices.Repeat(sortedIDs(live), factor/len(live)+2)}
}

// Of returns the replicas of a partition. Its live leader is first, and so is the preferred leader.
// The caller must not change them.
func (r Replicas) Of(leader int32) []int32 {
	i := slices.Index(r.ring, leader)
	return r.ring[i : i+r.factor : i+r.factor]
}

func sortedIDs(brokers []queentype.Broker) []int32 {
	ids := make([]int32, len(brokers))
	for i, b := range brokers {
		ids[i] = b.ID
	}
	slices.Sort(ids)
	return ids
}

// CheckReplicas requires distinct ids of live brokers. If there are too few for the topic's present factor
// or for the count of replicas, the lowest unused ids stand for brokers that are down. If Metadata repeats
// ids for the present factor, so may the replicas: a tool can send back what it has read.
func CheckReplicas(replicas []int32, factor int, live []queentype.Broker) error {
	ids := sortedIDs(live)
	for id := int32(1); len(ids) < max(factor, len(replicas)); id++ {
		if !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	for i, id := range replicas {
		switch {
		case factor <= len(live) && slices.Contains(replicas[:i], id):
			return fmt.Errorf("broker %d is listed twice", id)
		case !slices.Contains(ids, id):
			return fmt.Errorf("broker %d is not live; choose from %v", id, ids)
		}
	}
	return nil
}
