package queen

import "queenmq/queen/internal/model"

// The lookups in this file tell a listener which resources a request must be authorized for.

// KafkaGroupID returns the id under which Kafka clients and ACLs know a group. It differs
// from the group's name only if the id is not a valid name.
func KafkaGroupID(name string) string { return model.KafkaGroupID(name) }
