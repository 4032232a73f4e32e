package queen

import (
	"queenmq/queen/internal/maintenance"
	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
)

// Package [queentype] documents the fields and methods of these types.
type (
	TopicDefault = queentype.TopicDefault
	Truncation   = queentype.Truncation
	Truncated    = queentype.Truncated
	Queue        = queentype.Queue
	QueueRef     = queentype.QueueRef
	PartitionRef = queentype.PartitionRef
	NewQueue     = queentype.NewQueue
	Partition    = queentype.Partition
	QueueAnswer  = queentype.QueueAnswer
)

// Special values and limits for queues and partitions.
const (
	// ToLogEnd, as Truncation.Before, deletes all messages.
	ToLogEnd = maintenance.ToLogEnd
	// NameBytesMax limits the names of queues, partitions and groups.
	NameBytesMax = model.NameBytesMax
	// DefaultPartition is the partition of a native push that names none.
	DefaultPartition = model.DefaultPartition
	// ClusterDefaultPrefix, followed by the name of a topic config, is the key of that
	// config's cluster-wide default in QueueOptions.Configs.
	ClusterDefaultPrefix = model.ClusterDefaultPrefix
)

// ValidateName checks a queue's, partition's or group's name: 1 to 249 bytes of
// UTF-8 without control characters. what names it in the error.
func ValidateName(what string, name string) error { return model.ValidateName(what, name) }

// IsInternalTopic reports whether name is one of Kafka's internal topics, such as
// __consumer_offsets. Clients cannot write to them.
func IsInternalTopic(name string) bool { return model.IsInternalTopic(name) }
