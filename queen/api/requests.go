package api

import "encoding/json"

// Times in requests are strings. The broker accepts RFC 3339, a date, epoch milliseconds, or a
// duration relative to its own clock, such as -1h.

// ConfigureRequest is the body of POST /configure.
type ConfigureRequest struct {
	Queue string `json:"queue" jsonschema:"ref=Name"`
	// A label by which a pop can select the queue.
	Namespace string `json:"namespace,omitempty" jsonschema:"ref=Name,null"`
	// A label by which a pop can select the queue.
	Task string `json:"task,omitempty" jsonschema:"ref=Name,null"`
	// The default, merge, keeps the omitted options, and replace resets them. With create, the request fails if the queue
	// exists. declare applies the options that have changed since the last declaration. convert is merge for a caller that
	// then converts the queue's groups to its new order.
	Mode    string          `json:"mode,omitempty" jsonschema:"enum=replace,enum=merge,enum=create,enum=declare,enum=convert,null"`
	Options json.RawMessage `json:"options,omitempty" jsonschema:"ref=OptionsIn,null"`
	// Values for the options that the request omits. jobs sets unordered groups, backoff, a delivery limit and the
	// deletion of completed messages.
	Preset string `json:"preset,omitempty" jsonschema:"enum=jobs,null"`
	// Return the result, and what retention would then delete, without changing anything.
	DryRun bool `json:"dryRun,omitempty" jsonschema:"null"`
}

// TopicRequest is the body of POST /resources/queues/{queue}.
type TopicRequest struct {
	// Defaults to the broker's setting.
	Partitions int                `json:"partitions,omitempty" jsonschema:"minimum=1"`
	Configs    map[string]*string `json:"configs,omitempty" jsonschema:"ref=TopicConfigsIn"`
}

// PurgeRequest is the body of POST /resources/queues/{queue}/purge. The zero value deletes all
// messages in the first page of partitions.
type PurgeRequest struct {
	Partition     string `json:"partition,omitempty" jsonschema:"ref=Name,or=IntegerId"`
	FromPartition int    `json:"fromPartition,omitempty" jsonschema:"minimum=0,default=0"`
	// Keep everything from the first message with this timestamp or later.
	Before string `json:"before,omitempty" jsonschema:"ref=TimeIn"`
	// The first offset to keep. Requires partition.
	BeforeOffset *int64 `json:"beforeOffset,omitempty" jsonschema:"minimum=0"`
}

// SeekRequest is the body of a seek.
//
// Set exactly one of toEnd, toStart, timestamp and offset.
type SeekRequest struct {
	ToEnd   bool `json:"toEnd,omitempty" jsonschema:"const=true,null"`
	ToStart bool `json:"toStart,omitempty" jsonschema:"const=true,null"`
	// A time in the future is refused.
	Timestamp string `json:"timestamp,omitempty" jsonschema:"ref=TimeIn,null"`
	// Seek to this offset. Requires partition.
	Offset *int64 `json:"offset,omitempty" jsonschema:"ref=Offset,null"`
	// The partition to seek in. Defaults to all partitions.
	Partition string `json:"partition,omitempty" jsonschema:"ref=Name,or=IntegerId,null"`
	// Seek only in a page of up to 2,000 partitions, starting at this number. Cannot be combined with partition.
	FromPartition *int `json:"fromPartition,omitempty" jsonschema:"minimum=0,maximum=2147483647,null"`
	// Return the result, but move nothing.
	DryRun bool `json:"dryRun,omitempty" jsonschema:"null"`
}

// ReplayRequest is the body of POST /dlq/replay. Only Queue is required.
type ReplayRequest struct {
	Queue string `json:"queue" jsonschema:"ref=Name"`
	Filter
	// Replay only the dead letters with these ids. An empty list selects none.
	IDs []int64 `json:"ids,omitzero" jsonschema:"maxItems=1000,types=string;integer,pattern=^[0-9]+$"`
	// The maximum number to replay, oldest first. Dead letters that cannot be replayed do not count.
	Limit  *int `json:"limit,omitempty" jsonschema:"minimum=1,maximum=1000,default=100"`
	DryRun bool `json:"dryRun,omitempty" jsonschema:"ref=DryRun"`
	// The value of next in the previous response. The replay continues with the dead letters that existed at the first
	// request and were not tried yet.
	Cursor string `json:"cursor,omitempty" jsonschema:"null"`
}

// UserRequest is the body of POST /users and PATCH /users/{user}. A PATCH takes no Name, and
// changes only the fields that are set.
type UserRequest struct {
	Name string `json:"name,omitempty" jsonschema:"minLength=1,maxLength=1000"`
	// Stored only as SCRAM verifiers. ANONYMOUS has none.
	Password  string `json:"password,omitempty" jsonschema:"minLength=1,maxLength=1024"`
	Superuser *bool  `json:"superuser,omitempty"`
	// Refuses the name's password, tokens and certificates. It needs no stored user. Send it without the other fields.
	Disabled *bool `json:"disabled,omitempty"`
}
