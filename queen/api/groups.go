package api

// GroupLag summarizes one group in one queue. GET /consumer-groups returns an array of them.
type GroupLag struct {
	Name  string `json:"name" jsonschema:"ref=Group"`
	Queue string `json:"queueName" jsonschema:"ref=Name"`
	// ordered: Kafka consumers or HTTP workers with a committed offset. unordered: HTTP workers that lease single
	// messages. share: a Kafka share group.
	Kind string `json:"kind,omitempty" jsonschema:"enum=ordered,enum=unordered,enum=share"`
	// Present while the group is paused in the queue.
	Paused bool `json:"paused,omitempty" jsonschema:"const=true"`
	// Present if an unordered group or a share group keeps order by key.
	Order string `json:"order,omitempty" jsonschema:"const=key"`
	// Has only queueName.
	Topics []string `json:"topics" jsonschema:"minItems=1,maxItems=1,items=Name"`
	// The number of partitions in the queue.
	Partitions int `json:"partitions" jsonschema:"minimum=0"`
	// The number of partitions in which the group has a committed offset.
	Positions int `json:"positions" jsonschema:"minimum=0"`
	// The number of batches currently leased.
	Leases            int `json:"leases" jsonschema:"minimum=0"`
	PartitionsWithLag int `json:"partitionsWithLag" jsonschema:"minimum=0"`
	// The number of unconsumed messages.
	TotalLag int64 `json:"totalLag" jsonschema:"minimum=0"`
	// The age of the oldest unconsumed message, in seconds. Delivery and retry delays do not count.
	MaxTimeLag         int64 `json:"maxTimeLag" jsonschema:"minimum=0"`
	OldestUnconsumedAt *Time `json:"oldestUnconsumedAt"`
	CommittedAt        *Time `json:"committedAt"`
}

// Group is the response of GET /consumer-groups/{group}: one page of the group's partitions.
type Group struct {
	Name   string       `json:"name" jsonschema:"ref=Group"`
	Queues []GroupQueue `json:"queues"`
	Next   *GroupCursor `json:"next"`
}

// GroupCursor holds the query parameters of the next page of a Group.
type GroupCursor struct {
	FromQueue     string `json:"fromQueue" jsonschema:"ref=Name"`
	FromPartition int    `json:"fromPartition" jsonschema:"minimum=0"`
}

// GroupQueue is a group's lag in one queue. Its totals cover only the listed partitions.
type GroupQueue struct {
	Queue string `json:"queueName" jsonschema:"ref=Name"`
	// Unless the group is ordered, offset is its lowest unfinished offset.
	Kind string `json:"kind,omitempty" jsonschema:"enum=ordered,enum=unordered,enum=share"`
	// Present while the group is paused in the queue.
	Paused bool `json:"paused,omitempty" jsonschema:"const=true"`
	// Present if an unordered group or a share group keeps order by key.
	Order    string `json:"order,omitempty" jsonschema:"const=key"`
	TotalLag int64  `json:"totalLag" jsonschema:"minimum=0"`
	// In seconds.
	MaxTimeLag int64            `json:"maxTimeLag" jsonschema:"minimum=0"`
	Partitions []GroupPartition `json:"partitions" jsonschema:"minItems=1"`
}

// GroupPartition is a group's committed offset and lag in one partition.
type GroupPartition struct {
	Partition   string `json:"partition" jsonschema:"ref=Name"`
	PartitionID int64  `json:"partitionId,string" jsonschema:"ref=PartitionId"`
	Number      int    `json:"number" jsonschema:"minimum=0"`
	// The next offset to read. Null if the group has not committed one.
	Offset *int64 `json:"offset" jsonschema:"ref=Offset"`
	Lag    int64  `json:"lag" jsonschema:"minimum=0"`
	// In seconds.
	TimeLag            int64 `json:"timeLag" jsonschema:"minimum=0"`
	LogStartOffset     int64 `json:"logStartOffset" jsonschema:"ref=Offset"`
	HighWatermark      int64 `json:"highWatermark" jsonschema:"ref=Offset"`
	OldestUnconsumedAt *Time `json:"oldestUnconsumedAt"`
	CommittedAt        *Time `json:"committedAt"`
	LeaseExpiresAt     *Time `json:"leaseExpiresAt"`
}

// GroupMembers is the response of GET /consumer-groups/{group}/members.
type GroupMembers struct {
	Name string `json:"name"`
	// Kafka's name, such as Stable or Empty.
	State string `json:"state"`
	// classic, consumer or share.
	Protocol *string       `json:"protocol"`
	Assignor *string       `json:"assignor"`
	Members  []GroupMember `json:"members"`
}

// GroupMember is a member of a group.
//
// A Kafka consumer. Clients choose their ids, so escape them for display.
type GroupMember struct {
	ID string `json:"id"`
	// Null unless the member is static.
	InstanceID *string `json:"instanceId"`
	ClientID   string  `json:"clientId"`
	Host       string  `json:"host"`
	// Without the queues that the caller may not describe.
	Assignments []Assignment `json:"assignments"`
}

// Assignment lists the numbers of a member's partitions in one queue.
type Assignment struct {
	Queue string `json:"queueName"`
	// Partition numbers.
	Partitions []int32 `json:"partitions"`
}

// GroupConfigs is the response of GET and POST /consumer-groups/{group}/configs.
type GroupConfigs struct {
	Group   string            `json:"consumerGroup"`
	Configs map[string]string `json:"configs"`
	// The configs that are set on this group.
	Overridden []string `json:"overridden"`
	// The configs that are stored but not used.
	NoEffect []string `json:"noEffect"`
}

// LaggingPartition is an element of the response of GET /consumer-groups/lagging. Its JSON names
// follow Queen MQ.
type LaggingPartition struct {
	Group              string `json:"consumer_group" jsonschema:"ref=Group"`
	Queue              string `json:"queue_name" jsonschema:"ref=Name"`
	Partition          string `json:"partition_name" jsonschema:"ref=Name"`
	PartitionID        int64  `json:"partition_id,string" jsonschema:"ref=PartitionId"`
	Lag                int64  `json:"offset_lag" jsonschema:"minimum=1"`
	TimeLag            int64  `json:"time_lag_seconds" jsonschema:"minimum=0"`
	OldestUnconsumedAt *Time  `json:"oldest_unconsumed_at" jsonschema:"notnull"`
	CommittedAt        *Time  `json:"last_consumed_at"`
}

// GroupDeleted is the response of DELETE /consumer-groups/{group}[/queues/{queue}].
type GroupDeleted struct {
	Success bool   `json:"success" jsonschema:"const=true"`
	Deleted bool   `json:"deleted" jsonschema:"const=true"`
	Group   string `json:"consumerGroup" jsonschema:"ref=Group"`
	Queue   string `json:"queue,omitempty" jsonschema:"required,ref=Name"`
}

// SeekResult is the response of POST /consumer-groups/{group}/queues/{queue}/seek.
type SeekResult struct {
	// Says that the seek created the group in this queue, and how to remove it. Only on the first page.
	Warning string `json:"warning,omitempty"`
	Success bool   `json:"success" jsonschema:"const=true"`
	Group   string `json:"consumerGroup" jsonschema:"ref=Group"`
	Queue   string `json:"queue" jsonschema:"ref=Name"`
	// The unfinished messages that the seek passes in these partitions.
	Skipped int64 `json:"skipped" jsonschema:"minimum=0"`
	// In how many of these partitions the messages that the seek asks for have been deleted.
	Gone int `json:"gone" jsonschema:"minimum=0"`
	// The fromPartition of the next page. Absent on the last.
	Next int `json:"next,omitempty" jsonschema:"minimum=1"`
	// Accompanies next or a dry run in a seek by time. Send it with later requests, so that a relative time stays fixed.
	Timestamp  *Time             `json:"timestamp,omitempty"`
	Partitions []PartitionOffset `json:"partitions"`
}

// PartitionOffset is a group's committed offset in a partition after a seek.
type PartitionOffset struct {
	Partition   string `json:"partition" jsonschema:"ref=Name"`
	PartitionID int64  `json:"partitionId,string" jsonschema:"ref=PartitionId"`
	Number      int    `json:"number" jsonschema:"minimum=0"`
	Offset      int64  `json:"offset" jsonschema:"ref=Offset"`
}

// Subscription is the response of POST /consumer-groups/{group}/subscription.
type Subscription struct {
	Success   bool   `json:"success" jsonschema:"const=true"`
	Group     string `json:"consumerGroup" jsonschema:"ref=Group"`
	Timestamp Time   `json:"subscriptionTimestamp"`
}
