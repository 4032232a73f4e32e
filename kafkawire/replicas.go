package kafkawire

import (
	"fmt"

	"queenmq/kafkawire/internal/placement"
	"queenmq/kafkawire/internal/topicconfig"
	"queenmq/queen/queentype"
)

// replicasOf returns the replicas that Metadata lists for a queue.
func replicasOf(q *queentype.Queue, live []queentype.Broker) placement.Replicas {
	return placement.NewReplicas(topicconfig.ReplicationFactor(q), live)
}

// checkReplicas checks the replicas that a request assigns to a partition. There must be count of them.
// factor is the topic's present replication factor.
func checkReplicas(partition int32, replicas []int32, count, factor int, live []queentype.Broker) error {
	switch n := len(replicas); {
	case n == 0 || n > topicconfig.ReplicationFactorMax:
		return fmt.Errorf("%w: partition %d has %d replicas, must have 1 to %d", errAssignment, partition, n, topicconfig.ReplicationFactorMax)
	case n != count:
		return fmt.Errorf("%w: partition %d has %d replicas and another has %d; give all partitions of a topic the same number", errAssignment, partition, n, count)
	}
	if err := placement.CheckReplicas(replicas, factor, live); err != nil {
		return fmt.Errorf("%w: partition %d: %w", errAssignment, partition, err)
	}
	return nil
}
