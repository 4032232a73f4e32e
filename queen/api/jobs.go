package api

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
	Attempts       int    `json:"attempts"`          // deliveries; for a dead letter a lower bound, and 0 once finished
	Failures       int    `json:"failures"`
	LastError      string `json:"lastError,omitempty"`
	NextRunAt      *Time  `json:"nextRunAt"`      // nil unless it waits for a delay
	LeaseExpiresAt *Time  `json:"leaseExpiresAt"` // nil unless it is running
	DeadLetterID   int64  `json:"deadLetterId,omitempty,string"`
	GroupPaused    bool   `json:"groupPaused,omitempty"`
	Behind         *Job   `json:"behind,omitempty"` // the job that it waits for; absent in lists
}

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
