package api

import "encoding/json"

// Job is a message as one group sees it, and the response of GET /jobs/{queue}/{id}.
type Job struct {
	Queue         string  `json:"queue" jsonschema:"ref=Name"`
	Group         string  `json:"consumerGroup"`
	TransactionID *string `json:"transactionId,omitempty"`
	// Instead of transactionId, if that is not UTF-8.
	TransactionIDBase64 []byte `json:"transactionIdBase64,omitempty"`
	// The message's key. Absent without one, and if it is longer than 1 KiB.
	Key *string `json:"key,omitempty"`
	// Instead of key, if that is not UTF-8.
	KeyBase64   []byte `json:"keyBase64,omitempty"`
	Partition   string `json:"partition" jsonschema:"ref=Name"`
	PartitionID int64  `json:"partitionId,string" jsonschema:"ref=PartitionId"`
	Offset      int64  `json:"offset" jsonschema:"ref=Offset"`
	// Null if the message was deleted.
	CreatedAt *Time `json:"createdAt"`

	// One of waiting, running, retrying, held, finished and dead.
	State string `json:"state" jsonschema:"ref=JobState"`
	// How a finished job has ended.
	Outcome string `json:"outcome,omitempty" jsonschema:"enum=completed,enum=canceled,enum=replayed,enum=discarded,enum=expired,enum=purged,enum=skipped,enum=committed,enum=compacted"`
	// Its deliveries so far. It is 0 for a finished job, and for a dead letter that release 0.8.0 or an older one has stored.
	Attempts int `json:"attempts" jsonschema:"minimum=0"`
	Failures int `json:"failures" jsonschema:"minimum=0"`
	// The latest error that a consumer reported, that its lease expired, why a sink waits for it, or a dead letter's reason.
	LastError string `json:"lastError,omitempty"`
	// Its latest failure or expired lease. Absent without one, and if the time is not known.
	FailedAt *Time `json:"failedAt,omitempty"`
	// Null unless it waits for a delay.
	NextRunAt *Time `json:"nextRunAt"`
	// Null unless it is running.
	LeaseExpiresAt *Time `json:"leaseExpiresAt"`
	DeadLetterID   int64 `json:"deadLetterId,omitempty,string"`
	GroupPaused    bool  `json:"groupPaused,omitempty" jsonschema:"const=true"`
	// The job that this one waits for: another of its key, or a held job of its ordered partition. Lists omit it.
	Behind *Job `json:"behind,omitempty"`
	// The queue option whose limit keeps the job from starting. Lists omit it.
	WaitsFor string `json:"waitsFor,omitempty" jsonschema:"enum=maxRate,enum=maxRatePerPartition,enum=maxLeased,enum=maxLeasedPerPartition"`
	// The JSON value that a completed job has returned, exactly as it was sent. Only GET /jobs/{queue}/{id} has it, and
	// only for the queue's resultRetention.
	Result json.RawMessage `json:"result,omitempty"`
	// Instead of result: why the worker could not store the result of this completed job.
	ResultError string `json:"resultError,omitempty"`
}

// Ended reports whether the job is finished or dead.
func (j *Job) Ended() bool { return j.State == "finished" || j.State == "dead" }

// JobList is the response of GET /jobs/{queue}.
type JobList struct {
	Jobs []Job `json:"jobs"`
	// The jobs from this page on, up to 10,000.
	Total int `json:"total" jsonschema:"minimum=0"`
	// Present if the count has stopped at a limit.
	TotalCapped bool `json:"totalCapped,omitempty" jsonschema:"const=true"`
	// The cursor of the next page. Absent on the last.
	Next        string `json:"next,omitempty"`
	GroupPaused bool   `json:"groupPaused,omitempty" jsonschema:"const=true"`
}

// JobChange is the response of POST /jobs/{queue}/{id}/retry and POST /jobs/{queue}/{id}/cancel.
type JobChange struct {
	// False if the operation does not apply to previousState.
	Changed       bool   `json:"changed"`
	PreviousState string `json:"previousState" jsonschema:"ref=JobState"`
	// Why nothing changed, or what else to know.
	Note string `json:"note,omitempty"`
	Job  Job    `json:"job"`
}

// GroupPause is the response of POST /consumer-groups/{group}/queues/{queue}/pause and of .../resume.
type GroupPause struct {
	Group  string `json:"consumerGroup"`
	Queue  string `json:"queue" jsonschema:"ref=Name"`
	Paused bool   `json:"paused"`
	// False if the group already was as requested.
	Changed bool `json:"changed"`
}

// DeadLetter is a message that a group failed to process.
//
// A dead-lettered message and the reason. lost is true if the payload had already been deleted by then.
type DeadLetter struct {
	Message
	// The message itself is no longer stored. Only its location is set.
	Lost         bool   `json:"lost,omitempty" jsonschema:"const=true"`
	DeadLetterID int64  `json:"deadLetterId,string"`
	Group        string `json:"consumerGroup" jsonschema:"minLength=1"`
	ErrorMessage string `json:"errorMessage"`
	// The number of failures counted for the message.
	RetryCount int  `json:"retryCount" jsonschema:"minimum=0"`
	FailedAt   Time `json:"failedAt"`
}

// DeadLetterList is the response of GET /dlq.
type DeadLetterList struct {
	Messages []DeadLetter `json:"messages"`
	// The number in all pages.
	Total int `json:"total" jsonschema:"minimum=0"`
}

// DeadLettersDeleted is the response of DELETE /dlq and DELETE /messages/{partition}/{message}.
type DeadLettersDeleted struct {
	Success bool `json:"success" jsonschema:"const=true"`
	Deleted int  `json:"deleted" jsonschema:"minimum=0"`
	BulkPosition
}

// Replay is the response of POST /dlq/replay and POST /messages/{partition}/{message}/retry.
type Replay struct {
	// True if every result is a success. More dead letters may remain.
	Success  bool           `json:"success"`
	Replayed int            `json:"replayed" jsonschema:"minimum=0"`
	Results  []ReplayResult `json:"results"`
	// The dead letters that the request still selects, including those that cannot be replayed or have failed again.
	// Absent if counting them failed.
	Remaining *int `json:"remaining,omitempty" jsonschema:"minimum=0"`
	BulkPosition
}

// ReplayResult describes the message that was returned to its group, or the error that prevented it.
type ReplayResult struct {
	DeadLetterID        int64   `json:"deadLetterId,string"`
	Success             bool    `json:"success"`
	TransactionID       *string `json:"transaction_id,omitempty" jsonschema:"ref=Id"`
	TransactionIDBase64 []byte  `json:"transaction_id_base64,omitempty"`
	Partition           string  `json:"partition,omitempty" jsonschema:"ref=Name"`
	MessageID           string  `json:"message_id,omitempty" jsonschema:"ref=Uuid"`
	Offset              *int64  `json:"offset,omitempty" jsonschema:"ref=Offset"`
	Error               string  `json:"error,omitempty"`
	Code                string  `json:"code,omitempty"`
}
