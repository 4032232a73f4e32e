package api

import "encoding/json"

// Queue describes a queue or topic. It is the response of GET and POST /resources/queues/{queue}.
type Queue struct {
	Name       string `json:"name" jsonschema:"ref=Name"`
	TopicID    string `json:"topicId" jsonschema:"ref=Uuid"`
	Partitions int    `json:"partitions" jsonschema:"minimum=0"`
	// True for a topic created through the Kafka API. A push cannot add partitions to it.
	FixedPartitions    bool    `json:"fixedPartitions"`
	CreatedAt          Time    `json:"createdAt"`
	Namespace          *string `json:"namespace" jsonschema:"ref=Label,notnull"`
	Task               *string `json:"task" jsonschema:"ref=Label,notnull"`
	DedupWindowSeconds int     `json:"dedupWindowSeconds" jsonschema:"minimum=0"`
	WindowFrom         string  `json:"windowFrom" jsonschema:"ref=WindowFrom"`
	// Only when one queue is read: present if its order, a group's order, deduplication or compaction needs each key to
	// stay in one partition.
	KeyDependent bool `json:"keyDependent,omitempty"`
	// Every option of the queue.
	Options json.RawMessage `json:"options" jsonschema:"ref=Options"`
	// Present while the topic is copied from Kafka, and is therefore read-only.
	Mirrored bool `json:"mirrored,omitempty"`
	// On creation, a line for each config that another setting leaves without effect, with the command that fixes it.
	// After adding partitions, the effect on keys and ids.
	Warning string `json:"warning,omitempty"`
}

// QueueList is the response of GET /resources/queues.
type QueueList struct {
	Queues []Queue `json:"queues"`
	// The number in all pages.
	Total int `json:"total" jsonschema:"minimum=0"`
	// Up to 100 matching names that have pending timers but are no queue yet.
	TimerOnly []string `json:"timerOnly,omitempty" jsonschema:"items=Name"`
}

// QueueConfigured is the response of POST /configure.
type QueueConfigured struct {
	Success bool `json:"success" jsonschema:"const=true"`
	// False in a dry run.
	Configured bool            `json:"configured"`
	Queue      string          `json:"queue" jsonschema:"ref=Name"`
	Created    bool            `json:"created"`
	Namespace  *string         `json:"namespace" jsonschema:"ref=Label,notnull"`
	Task       *string         `json:"task" jsonschema:"ref=Label,notnull"`
	Options    json.RawMessage `json:"options" jsonschema:"ref=Options"`
	// The omitted options that were reset to their defaults.
	Reset []string `json:"reset"`
	// A line for each option that another option leaves without effect, with the command that fixes it.
	Warning string `json:"warning,omitempty"`
	// Only in the response to a dry run.
	Deletes *Deletion `json:"deletes,omitempty"`
}

// Deletion is part of the response to a change of options.
//
// Only in a dry run: what retention would delete at once after the change. It does not cover compaction.
type Deletion struct {
	Messages int64 `json:"messages" jsonschema:"minimum=0"`
	// At most this many of them are not yet completed by all groups.
	Unfinished int64 `json:"unfinished" jsonschema:"minimum=0"`
	Bytes      int64 `json:"bytes" jsonschema:"minimum=0"`
}

// QueueDeleted is the response of DELETE /resources/queues/{queue}.
type QueueDeleted struct {
	Success bool   `json:"success" jsonschema:"const=true"`
	Deleted bool   `json:"deleted" jsonschema:"const=true"`
	Queue   string `json:"queue" jsonschema:"ref=Name"`
	TopicID string `json:"topicId" jsonschema:"ref=Uuid"`
}

// Inbound is the response of GET /resources/queues/{queue}/inbound. Each count ends at a million.
type Inbound struct {
	Timers int `json:"timers"`
	// Messages that were pushed from SQL, and are not yet published or were rejected.
	Outbox int `json:"outbox"`
}

// TopicConfigs is the response of GET and POST /resources/queues/{queue}/configs.
type TopicConfigs struct {
	Configs map[string]string `json:"configs"`
	// The configs that are set on this topic.
	Overridden []string `json:"overridden"`
	Queue      string   `json:"queue" jsonschema:"ref=Name"`
	// Only after a change: a line for each config that another setting leaves without effect, with the command that fixes
	// it.
	Warning string `json:"warning,omitempty"`
	// Only in the response to a dry run.
	Deletes *Deletion `json:"deletes,omitempty"`
}

// Partition describes a partition and its watermarks.
type Partition struct {
	// Only in a list of all queues' partitions.
	Queue string `json:"queue,omitempty" jsonschema:"required,ref=Name"`
	ID    int64  `json:"id,string" jsonschema:"ref=PartitionId"`
	// The Kafka partition number.
	Number         int    `json:"number" jsonschema:"minimum=0"`
	Name           string `json:"name" jsonschema:"ref=Name"`
	LogStartOffset int64  `json:"logStartOffset" jsonschema:"ref=Offset"`
	HighWatermark  int64  `json:"highWatermark" jsonschema:"ref=Offset"`
	// In a lookup by time: the first message with this timestamp or later, or highWatermark if there is none.
	Offset *int64 `json:"offset,omitempty" jsonschema:"required,minimum=0"`
	// In a purge: the deleted messages, without transaction markers and aborted messages.
	Purged *int64 `json:"purged,omitempty" jsonschema:"required,minimum=0"`
	// Present if not all messages could be counted. purged is then an upper bound.
	PurgedAtMost bool `json:"purgedAtMost,omitempty"`
}

// PartitionPage is the response of the partitions, offsets and purge routes of a queue.
type PartitionPage struct {
	Queue      string      `json:"queue" jsonschema:"ref=Name"`
	Partitions []Partition `json:"partitions"`
	// The fromPartition of the next page, or null on the last.
	Next *int `json:"next" jsonschema:"minimum=1"`
}

// PartitionList is the response of GET /resources/partitions.
type PartitionList struct {
	Partitions []Partition `json:"partitions"`
	// The number in all pages.
	Total int `json:"total" jsonschema:"minimum=0"`
}

// Depth is the response of GET /resources/queues/{queue}/depth. Its totals cover only this page, except TotalPending.
type Depth struct {
	Queue string `json:"queue" jsonschema:"ref=Name"`
	// Null stands for the slowest group of each partition.
	Group   *string `json:"group" jsonschema:"ref=Group"`
	Pending int64   `json:"pending" jsonschema:"minimum=0"`
	// In all partitions, also those of other pages. On a later page it may be 5 s old.
	TotalPending      int64 `json:"totalPending" jsonschema:"minimum=0"`
	PartitionsPending int   `json:"partitionsPending" jsonschema:"minimum=0"`
	// Always false; conflation is not supported.
	Conflation bool `json:"conflation" jsonschema:"const=false"`
	// Always equal to pending.
	EffectivePending int64            `json:"effectivePending" jsonschema:"minimum=0"`
	Partitions       []PartitionDepth `json:"partitions"`
	// The fromPartition of the next page, or null on the last.
	Next *int `json:"next" jsonschema:"minimum=1"`
}

// PartitionDepth is the number of unconsumed messages in a partition.
type PartitionDepth struct {
	Partition string `json:"partition" jsonschema:"ref=Name"`
	Pending   int64  `json:"pending" jsonschema:"minimum=0"`
}
