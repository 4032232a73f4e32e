package api

import "encoding/json"

// TimerOp schedules or cancels a timer, in POST /timers and in a transaction.
type TimerOp struct {
	Op       string `json:"op"` // schedule or cancel
	Queue    string `json:"queue"`
	TimerKey string `json:"timerKey"`

	// Set one of DelayMs, DeliverAt, Cron and Every. The last two make the timer repeat.
	DelayMs   *int64 `json:"delayMs,omitempty"`
	DeliverAt *Time  `json:"deliverAt,omitempty"`
	Cron      string `json:"cron,omitempty"`     // five fields, as in "30 9 * * MON-FRI"
	TimeZone  string `json:"timeZone,omitempty"` // the IANA name of the zone of Cron; empty is UTC
	Every     string `json:"every,omitempty"`    // a duration such as "30s", or the String of a time.Duration

	// Set one of Data, Payload and Tombstone. Encoding removes the white space from Data.
	Data      json.RawMessage `json:"data,omitempty"`
	Payload   []byte          `json:"payload,omitzero"`
	Tombstone bool            `json:"tombstone,omitempty"`

	TransactionID string   `json:"txn,omitempty"`
	Partition     string   `json:"partition,omitempty"`
	Key           []byte   `json:"keyBase64,omitzero"` // the record key
	Headers       []Header `json:"headers,omitempty"`
}

// TimerResult is the result of a TimerOp, and the response of DELETE /timers/{queue}/{timerKey}.
type TimerResult struct {
	Status        string  `json:"status"` // scheduled, rescheduled, unchanged, cancelled or absent
	Queue         string  `json:"queue"`
	TimerKey      string  `json:"timerKey"`
	TransactionID *string `json:"txn"`
	MessageID     string  `json:"messageId,omitempty"`
	DeliverAt     *Time   `json:"deliverAt"`         // nil if absent
	Warning       string  `json:"warning,omitempty"` // duplicate: the timer is expected to store nothing

	Repeat *TimerRepeat `json:"repeat,omitempty"` // nil unless a repeating timer was scheduled
}

// TimerRepeat says when a timer repeats: by Cron in TimeZone, or at the interval Every.
type TimerRepeat struct {
	Cron     string `json:"cron,omitempty"`
	TimeZone string `json:"timeZone,omitempty"`
	Every    string `json:"every,omitempty"` // as time.ParseDuration reads it
	Next     []Time `json:"next"`            // the next few times, starting with the timer's DeliverAt
}

// PendingTimer is a timer that has not fired, or the next occurrence of one that repeats.
type PendingTimer struct {
	TimerKey            string  `json:"timerKey"`
	Partition           *string `json:"partition"`
	TransactionID       *string `json:"txn"`
	TransactionIDBase64 []byte  `json:"txnBase64,omitempty"`
	MessageID           string  `json:"messageId"`
	DeliverAt           Time    `json:"deliverAt"`
	Attempts            int     `json:"attempts"`  // failed attempts to store the message
	LastError           *string `json:"lastError"` // why the queue rejects it, or why the last attempt failed

	Repeat *TimerRepeat `json:"repeat,omitempty"` // nil if the timer fires once
}

// Timer is the response of GET /timers/{queue}/{timerKey}. The other fields are set only if Found is.
type Timer struct {
	Found bool   `json:"found"`
	Queue string `json:"queue"`
	PendingTimer
	Payload   []byte   `json:"payload"`
	Tombstone bool     `json:"tombstone,omitempty"`
	Key       *string  `json:"key,omitempty"`
	KeyBase64 []byte   `json:"keyBase64,omitempty"`
	Headers   []Header `json:"headers,omitempty"`
	Warning   string   `json:"warning,omitempty"` // as in TimerResult
}

// TimerPage is the response of GET /timers/{queue}.
type TimerPage struct {
	Queue     string         `json:"queue"`
	Rows      []PendingTimer `json:"rows"`
	Truncated bool           `json:"truncated"`
	NextAfter string         `json:"nextAfter,omitempty"`
}

// TimerQueueList is the response of GET /timers.
type TimerQueueList struct {
	Queues []TimerQueue `json:"queues"`
	Total  int          `json:"total"` // in all pages
	// CountMax is where counting stops. A count of this value means at least that many.
	CountMax int `json:"countMax"`
}

// TimerQueue is a queue with pending timers. The queue itself may not exist yet.
type TimerQueue struct {
	Queue   string `json:"queue"`
	Pending int    `json:"pending"`
	Failing int    `json:"failing"` // the pending timers with a failed attempt
}
