package catalog

import (
	"fmt"
	"strings"

	"queenmq/queen/queentype"
)

// KeyDependents says which features of a queue need each key to stay in one partition.
type KeyDependents struct{ Order, Deduplication, Compaction bool }

// Any reports whether the queue has such a feature.
func (d KeyDependents) Any() bool { return d != KeyDependents{} }

// effects describes what happens to a key in two partitions.
func (d KeyDependents) effects() string {
	var effects []string
	if d.Order {
		effects = append(effects, "its messages can run at once and out of order")
	}
	if d.Deduplication {
		effects = append(effects, "it can be stored twice")
	}
	if d.Compaction {
		effects = append(effects, "compaction keeps a value in each")
	}
	return "When a key is in two partitions, " + strings.Join(effects, ", and ")
}

// GrowthWarning says what adding partitions does to a topic, and what to do. It is empty if nothing depends on the key.
func (d KeyDependents) GrowthWarning(topic string) string {
	if !d.Any() {
		return ""
	}
	text := fmt.Sprintf("adding partitions to %q moves keys to other partitions. %s", topic, d.effects())
	if d.Order {
		text += ". To keep the order, stop the writers until the groups have finished the earlier messages"
	}
	if d.Compaction {
		text += ". To remove an old value, write a tombstone to the key's old partition"
	}
	if d.Deduplication {
		text += ". Pushes stay deduplicated, but a Kafka producer can repeat a key from before the change. To deduplicate later records across partitions, run: " +
			queentype.SetOptionsCommand(topic, "dedupScope=queue")
	}
	return text
}
