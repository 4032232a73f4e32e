package topicconfig

import (
	"strconv"

	"queenmq/queen/queentype"
)

// ReplicationFactorMax limits the replication factor, which multiplies the size of Metadata responses.
const ReplicationFactorMax = 32

// ReplicationFactorName is the config that stores the replication factor. Older releases keep it, as they
// keep any config that they do not know.
const ReplicationFactorName = "queen.replication.factor"

// ReplicationFactor returns the number of replicas that Kafka clients see.
func ReplicationFactor(q *queentype.Queue) int {
	n, _ := strconv.Atoi(q.Options.Configs[ReplicationFactorName]) // a program that embeds the engine can store any text
	return min(max(n, 1), ReplicationFactorMax)
}
