package api

import "encoding/json"

// TimerOp schedules or cancels a timer, in POST /timers and in a transaction. To schedule, set one of
// DelayMs, DeliverAt, Cron and Every, and one of Data, Payload and Tombstone. Encoding removes the white space from Data.
type TimerOp struct {
	// schedule and reschedule are equivalent: both replace a pending timer with the same key.
	Op       string `json:"op" jsonschema:"enum=schedule,enum=reschedule,enum=cancel"`
	Queue    string `json:"queue" jsonschema:"ref=Name"`
	TimerKey string `json:"timerKey" jsonschema:"ref=KvKey,or=IntegerId"`

	// The delay in milliseconds by the database clock, up to 100 years. A negative delay fires immediately.
	DelayMs *int64 `json:"delayMs,omitempty" jsonschema:"minimum=-3155760000000,maximum=3155760000000,or=DurationText"`
	// The due time by the database clock, as an alternative to delayMs. A past time fires immediately.
	DeliverAt *Time `json:"deliverAt,omitempty" jsonschema:"ref=TimeIn"`
	// Repeat at these times, as an alternative to delayMs: minute, hour, day of month, month and day of week, as in "30 9
	// * * MON-FRI". Scheduling the timer again with the same cron and timeZone keeps its next time.
	Cron string `json:"cron,omitempty" jsonschema:"minLength=1,maxLength=256"`
	// The IANA name of the time zone of cron. Defaults to UTC.
	TimeZone string `json:"timeZone,omitempty" jsonschema:"minLength=1"`
	// Repeat at this interval of 1 second to 100 years, as an alternative to delayMs. The first time is one interval from
	// now. Scheduling the timer again with the same interval keeps its next time.
	Every string `json:"every,omitempty" jsonschema:"ref=DurationText"`

	// Any JSON value, as an alternative to payload.
	Data    json.RawMessage `json:"data,omitempty"`
	Payload []byte          `json:"payload,omitzero"`
	// Store a message without a value, instead of payload or data. It needs a key.
	Tombstone bool `json:"tombstone,omitempty" jsonschema:"const=true"`

	// The transactionId of the future message. Defaults to its message id. A cancel only echoes it.
	TransactionID string `json:"txn,omitempty" jsonschema:"ref=Id,or=IntegerId,null"`
	Partition     string `json:"partition,omitempty" jsonschema:"ref=Name,or=IntegerId,null"`
	// The record key, as bytes.
	Key     []byte   `json:"keyBase64,omitzero" jsonschema:"null"`
	Headers []Header `json:"headers,omitempty" jsonschema:"ref=HeadersIn"`
}

// TimerResult is the result of a TimerOp, and the response of DELETE /timers/{queue}/{timerKey}.
type TimerResult struct {
	// absent means that no such timer was pending; it may already have fired. unchanged means that the same repeating
	// timer or delayed job was pending.
	Status        string  `json:"status" jsonschema:"enum=scheduled,enum=rescheduled,enum=unchanged,enum=cancelled,enum=absent"`
	Queue         string  `json:"queue" jsonschema:"ref=Name"`
	TimerKey      string  `json:"timerKey" jsonschema:"ref=KvKey"`
	TransactionID *string `json:"txn" jsonschema:"optional"`
	MessageID     string  `json:"messageId,omitempty" jsonschema:"ref=Uuid"`
	// Null with the status absent.
	DeliverAt *Time `json:"deliverAt"`
	// duplicate means that txn is already stored and will still be deduplicated when the timer is due, so it will store
	// nothing. For a repeating timer, it also means that the window will drop some of the next occurrences.
	Warning string `json:"warning,omitempty" jsonschema:"enum=duplicate"`

	// Only if a repeating timer was scheduled.
	Repeat *TimerRepeat `json:"repeat,omitempty"`
}

// TimerRepeat says when a timer repeats.
//
// Only for a repeating timer. It has either cron and timeZone, or every.
type TimerRepeat struct {
	Cron     string `json:"cron,omitempty"`
	TimeZone string `json:"timeZone,omitempty"`
	// A duration such as 1h30m0s.
	Every string `json:"every,omitempty" jsonschema:"ref=DurationText"`
	// The next five times, starting with deliverAt.
	Next []Time `json:"next"`
}

// PendingTimer is a timer that has not fired, or the next occurrence of one that repeats.
type PendingTimer struct {
	TimerKey            string  `json:"timerKey" jsonschema:"ref=KvKey"`
	Partition           *string `json:"partition" jsonschema:"optional,ref=Name"`
	TransactionID       *string `json:"txn" jsonschema:"optional"`
	TransactionIDBase64 []byte  `json:"txnBase64,omitempty"`
	MessageID           string  `json:"messageId" jsonschema:"ref=Uuid"`
	DeliverAt           Time    `json:"deliverAt"`
	// The number of failed attempts to store the timer's message.
	Attempts int `json:"attempts" jsonschema:"optional,minimum=0"`
	// Why the queue rejects the message, or why the last attempt failed.
	LastError *string `json:"lastError" jsonschema:"optional"`

	// Absent if the timer fires once.
	Repeat *TimerRepeat `json:"repeat,omitempty"`
}

// Timer is the response of GET /timers/{queue}/{timerKey}. The other fields are set only if Found is.
type Timer struct {
	Found bool   `json:"found"`
	Queue string `json:"queue" jsonschema:"optional,ref=Name"`
	PendingTimer
	Payload   []byte   `json:"payload" jsonschema:"optional"`
	Tombstone bool     `json:"tombstone,omitempty" jsonschema:"const=true"`
	Key       *string  `json:"key,omitempty"`
	KeyBase64 []byte   `json:"keyBase64,omitempty"`
	Headers   []Header `json:"headers,omitempty" jsonschema:"ref=Headers"`
	// duplicate means that txn is already stored and will still be deduplicated when the timer is due, so it will store
	// nothing. A repeating timer has no warning here.
	Warning string `json:"warning,omitempty" jsonschema:"enum=duplicate"`
}

// TimerPage is the response of GET /timers/{queue}.
type TimerPage struct {
	Queue     string         `json:"queue" jsonschema:"ref=Name"`
	Rows      []PendingTimer `json:"rows"`
	Truncated bool           `json:"truncated"`
	NextAfter string         `json:"nextAfter,omitempty" jsonschema:"ref=KvKey"`
}

// TimerQueueList is the response of GET /timers.
type TimerQueueList struct {
	Queues []TimerQueue `json:"queues"`
	// The number in all pages.
	Total int `json:"total" jsonschema:"minimum=0"`
	// Where counting stops. A count of this value means at least that many.
	CountMax int `json:"countMax" jsonschema:"minimum=0"`
}

// TimerQueue is a queue with pending timers. The queue itself may not exist yet.
type TimerQueue struct {
	Queue   string `json:"queue" jsonschema:"ref=Name"`
	Pending int    `json:"pending" jsonschema:"minimum=0"`
	// The pending timers with a failed attempt.
	Failing int `json:"failing" jsonschema:"minimum=0"`
}
