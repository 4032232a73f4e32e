package api

import "encoding/json"

// Times in requests are strings. The broker accepts RFC 3339, a date, epoch milliseconds, or a
// duration relative to its own clock, such as -1h.

// ConfigureRequest is the body of POST /configure.
type ConfigureRequest struct {
	Queue     string `json:"queue"`
	Namespace string `json:"namespace,omitempty"`
	Task      string `json:"task,omitempty"`
	// Mode is empty or "merge" to keep the omitted options, or "replace" to reset them. With "create", the
	// request fails if the queue exists. "declare" applies the options that have changed since the last declaration.
	// "convert" is "merge" for a caller that then converts the queue's groups to its new order.
	Mode    string          `json:"mode,omitempty"`
	Options json.RawMessage `json:"options,omitempty"` // an object
	// Preset names a set of values for the omitted options: "jobs".
	Preset string `json:"preset,omitempty"`
	// DryRun returns the result without changing anything.
	DryRun bool `json:"dryRun,omitempty"`
}

// TopicRequest is the body of POST /resources/queues/{queue}.
type TopicRequest struct {
	Partitions int                `json:"partitions,omitempty"` // 0 selects the broker's default
	Configs    map[string]*string `json:"configs,omitempty"`
}

// PurgeRequest is the body of POST /resources/queues/{queue}/purge. The zero value deletes all
// messages in the first page of partitions.
type PurgeRequest struct {
	Partition     string `json:"partition,omitempty"`
	FromPartition int    `json:"fromPartition,omitempty"`
	Before        string `json:"before,omitempty"`       // a time
	BeforeOffset  *int64 `json:"beforeOffset,omitempty"` // requires Partition
}

// SeekRequest is the body of a seek. Set exactly one of ToEnd, ToStart, Timestamp and Offset.
type SeekRequest struct {
	ToEnd     bool   `json:"toEnd,omitempty"`
	ToStart   bool   `json:"toStart,omitempty"`
	Timestamp string `json:"timestamp,omitempty"`
	Offset    *int64 `json:"offset,omitempty"`    // requires Partition
	Partition string `json:"partition,omitempty"` // empty selects all
	// FromPartition limits the seek to a page of partitions that starts at this number.
	FromPartition *int `json:"fromPartition,omitempty"`
	// DryRun returns the result of the seek, but moves nothing.
	DryRun bool `json:"dryRun,omitempty"`
}

// ReplayRequest is the body of POST /dlq/replay. Only Queue is required.
type ReplayRequest struct {
	Queue string `json:"queue"`
	Filter
	IDs    []int64 `json:"ids,omitzero"` // nil selects all, an empty slice none
	Limit  *int    `json:"limit,omitempty"`
	DryRun bool    `json:"dryRun,omitempty"`
	// Cursor is Replay.Next of the previous response.
	Cursor string `json:"cursor,omitempty"`
}

// UserRequest is the body of POST /users and PATCH /users/{user}. A PATCH takes no Name, and
// changes only the fields that are set.
type UserRequest struct {
	Name      string `json:"name,omitempty"`
	Password  string `json:"password,omitempty"`
	Superuser *bool  `json:"superuser,omitempty"`
	Disabled  *bool  `json:"disabled,omitempty"` // only in an update, and not with other fields
}
