package api

// GroupLag summarizes one group in one queue. GET /consumer-groups returns an array of them.
type GroupLag struct {
	Name               string   `json:"name"`
	Queue              string   `json:"queueName"`
	Kind               string   `json:"kind,omitempty"`
	Paused             bool     `json:"paused,omitempty"`
	Order              string   `json:"order,omitempty"` // "key", or empty if the kind implies it
	Topics             []string `json:"topics"`          // only Queue
	Partitions         int      `json:"partitions"`
	Positions          int      `json:"positions"` // partitions with a committed offset
	Leases             int      `json:"leases"`
	PartitionsWithLag  int      `json:"partitionsWithLag"`
	TotalLag           int64    `json:"totalLag"`
	MaxTimeLag         int64    `json:"maxTimeLag"` // seconds
	OldestUnconsumedAt *Time    `json:"oldestUnconsumedAt"`
	CommittedAt        *Time    `json:"committedAt"`
}

// Group is the response of GET /consumer-groups/{group}: one page of the group's partitions.
type Group struct {
	Name   string       `json:"name"`
	Queues []GroupQueue `json:"queues"`
	Next   *GroupCursor `json:"next"`
}

// GroupCursor holds the query parameters of the next page of a Group.
type GroupCursor struct {
	FromQueue     string `json:"fromQueue"`
	FromPartition int    `json:"fromPartition"`
}

// GroupQueue is a group's lag in one queue. Its totals cover only the listed partitions.
type GroupQueue struct {
	Queue      string           `json:"queueName"`
	Kind       string           `json:"kind,omitempty"`
	Paused     bool             `json:"paused,omitempty"`
	Order      string           `json:"order,omitempty"` // "key", or empty if the kind implies it
	TotalLag   int64            `json:"totalLag"`
	MaxTimeLag int64            `json:"maxTimeLag"` // seconds
	Partitions []GroupPartition `json:"partitions"`
}

// GroupPartition is a group's committed offset and lag in one partition.
type GroupPartition struct {
	Partition          string `json:"partition"`
	PartitionID        int64  `json:"partitionId,string"`
	Number             int    `json:"number"`
	Offset             *int64 `json:"offset"` // nil without a committed offset
	Lag                int64  `json:"lag"`
	TimeLag            int64  `json:"timeLag"` // seconds
	LogStartOffset     int64  `json:"logStartOffset"`
	HighWatermark      int64  `json:"highWatermark"`
	OldestUnconsumedAt *Time  `json:"oldestUnconsumedAt"`
	CommittedAt        *Time  `json:"committedAt"`
	LeaseExpiresAt     *Time  `json:"leaseExpiresAt"`
}

// GroupMembers is the response of GET /consumer-groups/{group}/members.
type GroupMembers struct {
	Name     string        `json:"name"`
	State    string        `json:"state"`    // Kafka's name, such as Stable or Empty
	Protocol *string       `json:"protocol"` // classic, consumer or share
	Assignor *string       `json:"assignor"`
	Members  []GroupMember `json:"members"`
}

// GroupMember is a Kafka consumer. Clients choose their ids, so escape them for display.
type GroupMember struct {
	ID          string       `json:"id"`
	InstanceID  *string      `json:"instanceId"` // nil unless the member is static
	ClientID    string       `json:"clientId"`
	Host        string       `json:"host"`
	Assignments []Assignment `json:"assignments"`
}

// Assignment lists the numbers of a member's partitions in one queue.
type Assignment struct {
	Queue      string  `json:"queueName"`
	Partitions []int32 `json:"partitions"`
}

// GroupConfigs is the response of GET and POST /consumer-groups/{group}/configs.
type GroupConfigs struct {
	Group      string            `json:"consumerGroup"`
	Configs    map[string]string `json:"configs"`
	Overridden []string          `json:"overridden"` // the configs that are set on this group
	NoEffect   []string          `json:"noEffect"`   // the configs that are stored but not used
}

// LaggingPartition is an element of the response of GET /consumer-groups/lagging. Its JSON names
// follow Queen MQ.
type LaggingPartition struct {
	Group              string `json:"consumer_group"`
	Queue              string `json:"queue_name"`
	Partition          string `json:"partition_name"`
	PartitionID        int64  `json:"partition_id,string"`
	Lag                int64  `json:"offset_lag"`
	TimeLag            int64  `json:"time_lag_seconds"`
	OldestUnconsumedAt *Time  `json:"oldest_unconsumed_at"`
	CommittedAt        *Time  `json:"last_consumed_at"`
}

// GroupDeleted is the response of DELETE /consumer-groups/{group}[/queues/{queue}].
type GroupDeleted struct {
	Success bool   `json:"success"`
	Deleted bool   `json:"deleted"`
	Group   string `json:"consumerGroup"`
	Queue   string `json:"queue,omitempty"`
}

// SeekResult is the response of POST /consumer-groups/{group}/queues/{queue}/seek.
type SeekResult struct {
	// Warning says that the seek creates the group.
	Warning string `json:"warning,omitempty"`
	Success bool   `json:"success"`
	Group   string `json:"consumerGroup"`
	Queue   string `json:"queue"`
	// Skipped counts the unfinished messages that the seek passes in Partitions.
	Skipped int64 `json:"skipped"`
	// Gone counts the Partitions in which messages that the seek asks for have been deleted.
	Gone int `json:"gone"`
	// Next is the FromPartition of the next page, or 0 after the last.
	Next int `json:"next,omitempty"`
	// Timestamp accompanies Next or a dry run in a seek by time. Send it with later requests, so that a relative time stays fixed.
	Timestamp  *Time             `json:"timestamp,omitempty"`
	Partitions []PartitionOffset `json:"partitions"`
}

// PartitionOffset is a group's committed offset in a partition after a seek.
type PartitionOffset struct {
	Partition   string `json:"partition"`
	PartitionID int64  `json:"partitionId,string"`
	Number      int    `json:"number"`
	Offset      int64  `json:"offset"`
}

// Subscription is the response of POST /consumer-groups/{group}/subscription.
type Subscription struct {
	Success   bool   `json:"success"`
	Group     string `json:"consumerGroup"`
	Timestamp Time   `json:"subscriptionTimestamp"`
}
