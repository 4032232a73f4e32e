package queentype

import (
	"time"

	"github.com/google/uuid"
)

// TimerOp schedules a message for later, or cancels one.
type TimerOp struct {
	Cancel bool
	Queue  string
	Key    string // identifies the timer within its queue; 1 to 1,024 bytes
	// The remaining fields describe the message. Scheduling replaces a pending timer with the
	// same key.
	Partition string        // if empty, chosen as for a push
	ID        []byte        // transactionId; nil: the text of the message id
	Payload   []byte        // the message value; nil is a tombstone, which needs a RecordKey
	Delay     time.Duration // from now by the database's clock; negative: at once
	DeliverAt time.Time     // instead of Delay; by the database's clock
	RecordKey []byte        // nil is null
	Headers   []Header
}

// TimerStatus is the outcome of a TimerOp.
type TimerStatus string

// The outcomes of an TimerOp.
const (
	TimerScheduled   TimerStatus = "scheduled"
	TimerRescheduled TimerStatus = "rescheduled" // replaced a pending timer
	TimerCancelled   TimerStatus = "cancelled"
	TimerAbsent      TimerStatus = "absent" // nothing to cancel: the timer never existed or has fired
)

// TimerResult is the result of a TimerOp.
type TimerResult struct {
	Status TimerStatus
	// ID and MessageID are the ids that a scheduled message will have.
	ID        []byte
	MessageID uuid.UUID
	// DeliverAt is the earliest time the timer fires. It is zero for TimerAbsent.
	DeliverAt time.Time
	// Duplicate warns that ID is already stored and will still be in the dedup window at
	// DeliverAt, so the timer is expected to store nothing.
	Duplicate bool
}

// PendingTimer is a timer that has not fired.
type PendingTimer struct {
	Key       string
	Partition string // empty: none was named
	ID        []byte
	MessageID uuid.UUID
	DeliverAt time.Time
	Attempts  int    // failed attempts to store the message
	LastError string // why the queue rejects the message, or why the last attempt failed
	// The remaining fields are not set in listings.
	Payload   []byte // nil is a tombstone
	RecordKey []byte
	Headers   []Header
}
