package api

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
}

// Replay is the response of POST /dlq/replay and POST /messages/{partition}/{message}/retry.
type Replay struct {
	Success  bool           `json:"success"` // every result is a success
	Replayed int            `json:"replayed"`
	Results  []ReplayResult `json:"results"`
	// Remaining counts the dead letters that the request still selects. It is nil if the broker could not count them.
	Remaining *int `json:"remaining,omitempty"`
	// Next is the ReplayRequest.Cursor that continues the replay. It is empty at the end.
	Next string `json:"next,omitempty"`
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
