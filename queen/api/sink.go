package api

// SinkStart is the body of POST /sinks/start. Only `queen sink` sends it, and any release may change it.
type SinkStart struct {
	// It need not exist yet.
	Topic string `json:"topic"`
	// The group that the sink must use. If absent, the broker chooses it.
	Group string `json:"consumerGroup,omitempty"`
	// What the sink writes to.
	Kind string `json:"kind" jsonschema:"enum=table,enum=function"`
	// The target's OID in pg_class or pg_proc of the brokers' database.
	OID uint32 `json:"oid" jsonschema:"minimum=1"`
	// The target's name, qualified and quoted, such as public.orders.
	Name string `json:"name"`
}

// SinkStarted is the response of POST /sinks/start.
type SinkStarted struct {
	// The group that the sink must use.
	Group string `json:"consumerGroup"`
}

// SinkReport is the body of POST /sinks/report. Only `queen sink` sends it, and any release may change it.
type SinkReport struct {
	Topic string `json:"topic"`
	// Absent while the sink does not know its group.
	Group string `json:"consumerGroup,omitempty"`
	// A UUID for each process. A report replaces the previous one of its instance.
	Instance string `json:"instance"`
	// Empty if the sink no longer waits.
	Waits []SinkWait `json:"waits,omitempty" jsonschema:"maxItems=20"`
}

// SinkWait says why a sink, or one of its partitions, makes no progress.
type SinkWait struct {
	// The broker keeps the first 2,000 bytes.
	Reason string `json:"reason"`
	// The partition's name. Absent if the whole sink waits.
	Partition *string `json:"partition,omitempty"`
	// The offset of the record that waits. Absent if the whole sink waits.
	Offset *int64 `json:"offset,omitempty" jsonschema:"minimum=0"`
	// How long the wait has lasted.
	WaitedMs int64 `json:"waitedMs" jsonschema:"optional,minimum=0"`
}

// SinkOrderRequest is the body of POST /sinks/order. Only `queen sink` sends it, and any release may change it.
type SinkOrderRequest struct {
	Topic string `json:"topic"`
	Group string `json:"consumerGroup"`
	// A partition in which the sink has a replay.
	PartitionID int64 `json:"partitionId,omitempty" jsonschema:"minimum=0"`
	// The offset of that replay.
	Offset int64 `json:"offset,omitempty" jsonschema:"minimum=0"`
}

// SinkOrder is the response of POST /sinks/order.
type SinkOrder struct {
	// 0 for a queue with named partitions.
	Partitions int `json:"partitions"`
	// The problem and its fix, if the topic's writers disagree on the partition of a key.
	KeyDisagreement string `json:"keyDisagreement,omitempty"`
	// When partitions were last added, in Unix microseconds.
	GrownAtMicros int64 `json:"grownAtMicros,omitempty"`
	// The ids of up to 1,000 partitions in which the group has not finished the records from before that. Absent with partitionId.
	OlderPartitions []int64 `json:"olderPartitions,omitempty"`
	// The group's first 20,000 dead letters and unfinished replays in the partition, from the offset on.
	DeadOffsets []int64 `json:"deadOffsets,omitempty"`
	// Below this offset, finished jobs may have been deleted behind unfinished ones.
	TrimmedTo int64 `json:"trimmedTo,omitempty"`
}
