package api

import "encoding/json"

// Queue describes a queue or topic. It is the response of GET and POST /resources/queues/{queue}.
type Queue struct {
	Name               string  `json:"name"`
	TopicID            string  `json:"topicId"`
	Partitions         int     `json:"partitions"`
	FixedPartitions    bool    `json:"fixedPartitions"` // a push cannot create partitions
	CreatedAt          Time    `json:"createdAt"`
	Namespace          *string `json:"namespace"`
	Task               *string `json:"task"`
	DedupWindowSeconds int     `json:"dedupWindowSeconds"`
	WindowFrom         string  `json:"windowFrom"`
	// KeyDependent is set if order, deduplication or compaction needs each key to stay in one partition. Only reading one queue sets it.
	KeyDependent bool `json:"keyDependent,omitempty"`
	// Options is an object with every option of the queue.
	Options json.RawMessage `json:"options"`
	// Mirrored is set while the topic is copied from Kafka, and is therefore read-only.
	Mirrored bool `json:"mirrored,omitempty"`
	// Warning is as in QueueConfigured. Only creating a topic and adding partitions set it.
	Warning string `json:"warning,omitempty"`
}

// QueueList is the response of GET /resources/queues.
type QueueList struct {
	Queues []Queue `json:"queues"`
	Total  int     `json:"total"` // in all pages
	// TimerOnly holds up to 100 matching names that have pending timers but are no queue yet.
	TimerOnly []string `json:"timerOnly,omitempty"`
}

// QueueConfigured is the response of POST /configure.
type QueueConfigured struct {
	Success    bool            `json:"success"`
	Configured bool            `json:"configured"`
	Queue      string          `json:"queue"`
	Created    bool            `json:"created"`
	Namespace  *string         `json:"namespace"`
	Task       *string         `json:"task"`
	Options    json.RawMessage `json:"options"`
	Reset      []string        `json:"reset"` // omitted options that returned to their defaults
	// Warning has a line for each setting that has no effect or less than expected, with the command that fixes it.
	Warning string `json:"warning,omitempty"`
	// Deletes is only in the response to a dry run.
	Deletes *Deletion `json:"deletes,omitempty"`
}

// Deletion is what retention would delete at once after a change of options.
type Deletion struct {
	Messages   int64 `json:"messages"`
	Unfinished int64 `json:"unfinished"` // at most this many of them are not yet completed by all groups
	Bytes      int64 `json:"bytes"`
}

// QueueDeleted is the response of DELETE /resources/queues/{queue}.
type QueueDeleted struct {
	Success bool   `json:"success"`
	Deleted bool   `json:"deleted"`
	Queue   string `json:"queue"`
	TopicID string `json:"topicId"`
}

// Inbound is the response of GET /resources/queues/{queue}/inbound. Each count ends at a million.
type Inbound struct {
	Timers int `json:"timers"`
	Outbox int `json:"outbox"` // pushed from SQL, and not yet published or rejected by the queue
}

// TopicConfigs is the response of GET and POST /resources/queues/{queue}/configs.
type TopicConfigs struct {
	Configs    map[string]string `json:"configs"`
	Overridden []string          `json:"overridden"` // the configs that are set on this topic
	Queue      string            `json:"queue"`
	// Warning is as in QueueConfigured. Only a POST sets it.
	Warning string `json:"warning,omitempty"`
	// Deletes is only in the response to a dry run.
	Deletes *Deletion `json:"deletes,omitempty"`
}

// Partition describes a partition and its watermarks.
type Partition struct {
	Queue          string `json:"queue,omitempty"` // only in a PartitionList
	ID             int64  `json:"id,string"`
	Number         int    `json:"number"`
	Name           string `json:"name"`
	LogStartOffset int64  `json:"logStartOffset"`
	HighWatermark  int64  `json:"highWatermark"`
	Offset         *int64 `json:"offset,omitempty"` // only in a lookup by time
	Purged         *int64 `json:"purged,omitempty"` // only in a purge: the number of deleted messages
	// PurgedAtMost is set if Purged is an upper bound, which may include transaction markers and gaps.
	PurgedAtMost bool `json:"purgedAtMost,omitempty"`
}

// PartitionPage is the response of the partitions, offsets and purge routes of a queue.
type PartitionPage struct {
	Queue      string      `json:"queue"`
	Partitions []Partition `json:"partitions"`
	Next       *int        `json:"next"` // fromPartition of the next page
}

// PartitionList is the response of GET /resources/partitions.
type PartitionList struct {
	Partitions []Partition `json:"partitions"`
	Total      int         `json:"total"` // in all pages
}

// Depth is the response of GET /resources/queues/{queue}/depth. Its totals cover only this page, except TotalPending.
type Depth struct {
	Queue             string           `json:"queue"`
	Group             *string          `json:"group"` // nil: the slowest group of each partition
	Pending           int64            `json:"pending"`
	TotalPending      int64            `json:"totalPending"` // in all partitions
	PartitionsPending int              `json:"partitionsPending"`
	Conflation        bool             `json:"conflation"`       // always false
	EffectivePending  int64            `json:"effectivePending"` // always equal to Pending
	Partitions        []PartitionDepth `json:"partitions"`
	Next              *int             `json:"next"` // fromPartition of the next page
}

// PartitionDepth is the number of unconsumed messages in a partition.
type PartitionDepth struct {
	Partition string `json:"partition"`
	Pending   int64  `json:"pending"`
}
