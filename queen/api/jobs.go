package api

import "encoding/json"

// Job is a message as one group sees it, and the response of GET /jobs/{queue}/{id}.
type Job struct {
	Queue               string  `json:"queue"`
	Group               string  `json:"consumerGroup"`
	TransactionID       *string `json:"transactionId,omitempty"`
	TransactionIDBase64 []byte  `json:"transactionIdBase64,omitempty"` // instead, if the id is not UTF-8
	Key                 *string `json:"key,omitempty"`                 // nil without one, and if it is longer than 1 KiB
	KeyBase64           []byte  `json:"keyBase64,omitempty"`           // instead, if the key is not UTF-8
	Partition           string  `json:"partition"`
	PartitionID         int64   `json:"partitionId,string"`
	Offset              int64   `json:"offset"`
	CreatedAt           *Time   `json:"createdAt"` // nil if the message was deleted

	State          string `json:"state"`             // waiting, running, retrying, held, finished or dead
	Outcome        string `json:"outcome,omitempty"` // once finished: completed, canceled, replayed, discarded, expired, purged or skipped
	Attempts       int    `json:"attempts"`          // deliveries; 0 once finished, and for a dead letter of 0.8.0 or older
	Failures       int    `json:"failures"`
	LastError      string `json:"lastError,omitempty"`
	FailedAt       *Time  `json:"failedAt,omitempty"` // its latest failure or expired lease, if that is known
	NextRunAt      *Time  `json:"nextRunAt"`          // nil unless it waits for a delay
	LeaseExpiresAt *Time  `json:"leaseExpiresAt"`     // nil unless it is running
	DeadLetterID   int64  `json:"deadLetterId,omitempty,string"`
	GroupPaused    bool   `json:"groupPaused,omitempty"`
	Behind         *Job   `json:"behind,omitempty"`   // the job that it waits for; absent in lists
	WaitsFor       string `json:"waitsFor,omitempty"` // the queue option whose limit it waits for; absent in lists
	// Result is what a completed job has returned. Only GET /jobs/{queue}/{id} has it.
	Result json.RawMessage `json:"result,omitempty"`
	// ResultError says why the worker of a completed job could not store its result.
	ResultError string `json:"resultError,omitempty"`
}

// Ended reports whether the job is finished or dead.
func (j *Job) Ended() bool { return j.State == "finished" || j.State == "dead" }

// JobList is the response of GET /jobs/{queue}.
type JobList struct {
	Jobs        []Job  `json:"jobs"`
	Total       int    `json:"total"`                 // from this page on
	TotalCapped bool   `json:"totalCapped,omitempty"` // the count has stopped at a limit
	Next        string `json:"next,omitempty"`        // the cursor of the next page
	GroupPaused bool   `json:"groupPaused,omitempty"`
}

// JobChange is the response of POST /jobs/{queue}/{id}/retry and POST /jobs/{queue}/{id}/cancel.
type JobChange struct {
	Changed       bool   `json:"changed"` // false if the operation does not apply to PreviousState
	PreviousState string `json:"previousState"`
	Note          string `json:"note,omitempty"`
	Job           Job    `json:"job"`
}

// GroupPause is the response of POST /consumer-groups/{group}/queues/{queue}/pause and of .../resume.
type GroupPause struct {
	Group   string `json:"consumerGroup"`
	Queue   string `json:"queue"`
	Paused  bool   `json:"paused"`
	Changed bool   `json:"changed"` // false if it already was as requested
}

// DeadLetter is a message that a group failed to process.
type DeadLetter struct {
	Message
	// Lost means that the message itself is no longer stored. Only its location is set.
	Lost         bool   `json:"lost,omitempty"`
	DeadLetterID int64  `json:"deadLetterId,string"`
	Group        string `json:"consumerGroup"`
	ErrorMessage string `json:"errorMessage"`
	RetryCount   int    `json:"retryCount"`
	FailedAt     Time   `json:"failedAt"`
}

// DeadLetterList is the response of GET /dlq.
type DeadLetterList struct {
	Messages []DeadLetter `json:"messages"`
	Total    int          `json:"total"` // in all pages
}

// DeadLettersDeleted is the response of DELETE /dlq and DELETE /messages/{partition}/{message}.
type DeadLettersDeleted struct {
	Success bool `json:"success"`
	Deleted int  `json:"deleted"`
	BulkPosition
}

// Replay is the response of POST /dlq/replay and POST /messages/{partition}/{message}/retry.
type Replay struct {
	Success  bool           `json:"success"` // every result is a success
	Replayed int            `json:"replayed"`
	Results  []ReplayResult `json:"results"`
	// Remaining counts the dead letters that the request still selects. It is nil if the broker could not count them.
	Remaining *int `json:"remaining,omitempty"`
	BulkPosition
}

// ReplayResult describes the message that was returned to its group, or the error that prevented it.
type ReplayResult struct {
	DeadLetterID        int64   `json:"deadLetterId,string"`
	Success             bool    `json:"success"`
	TransactionID       *string `json:"transaction_id,omitempty"`
	TransactionIDBase64 []byte  `json:"transaction_id_base64,omitempty"`
	Partition           string  `json:"partition,omitempty"`
	MessageID           string  `json:"message_id,omitempty"`
	Offset              *int64  `json:"offset,omitempty"`
	Error               string  `json:"error,omitempty"`
	Code                string  `json:"code,omitempty"`
}
