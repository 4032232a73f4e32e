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

	// Cron or Every makes the timer repeat, and excludes Delay and DeliverAt. Without an ID, each occurrence has
	// its own. Scheduling it again with the same Cron and TimeZone, or the same Every, keeps its next time.
	//
	// The tags are part of the protocol between brokers.
	Cron     string        `cbor:",omitempty"` // five fields, as in "30 9 * * MON-FRI"
	TimeZone string        `cbor:",omitempty"` // the IANA name of the zone of Cron; empty is UTC
	Every    time.Duration `cbor:",omitempty"` // at least a second; the first time is one interval from now

	// Author is set by the HTTP API, to the client whose rights the timer needs when it fires. nil needs none.
	Author []byte `cbor:",omitzero"`
}

// TimerRepeat says when a timer repeats: by Cron in TimeZone, or at the interval Every.
type TimerRepeat struct {
	Cron     string
	TimeZone string
	Every    time.Duration
	Next     []time.Time // the next few times, starting with the timer's DeliverAt
}

// TimerStatus is the outcome of a TimerOp.
type TimerStatus string

// The outcomes of an TimerOp.
const (
	TimerScheduled   TimerStatus = "scheduled"
	TimerRescheduled TimerStatus = "rescheduled" // replaced a pending timer
	TimerUnchanged   TimerStatus = "unchanged"   // the same repeating timer or delayed job was pending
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
	// DeliverAt, so the timer is expected to store nothing. For a repeating timer, it also warns that
	// the window will drop some of the next occurrences.
	Duplicate bool
	// Repeat is nil unless the operation scheduled a repeating timer.
	Repeat *TimerRepeat `cbor:",omitempty"`
}

// PendingTimer is a timer that has not fired, or the next occurrence of one that repeats.
type PendingTimer struct {
	Key       string
	Partition string // empty: none was named
	ID        []byte
	MessageID uuid.UUID
	DeliverAt time.Time
	Attempts  int          // failed attempts to store the message
	LastError string       // why the queue rejects the message, or why the last attempt failed
	Repeat    *TimerRepeat // nil if the timer fires once
	// The remaining fields are not set in listings.
	Payload     []byte // nil is a tombstone
	RecordKey   []byte
	Headers     []Header
	Duplicate   bool   // as in TimerResult; false for a repeating timer
	Destination string // the partition that its message would go to now; empty if the queue rejects it
}

// DelayedJobPrefix begins the key of a timer that stands for a delayed push.
const DelayedJobPrefix = "queen-job:"

// InboundCountMax limits each count of Inbound.
const InboundCountMax = 1_000_000

// Inbound counts the messages that wait to enter a queue. They are deleted with it.
type Inbound struct {
	Timers int
	Outbox int // pushed from SQL, and not yet published or rejected by the queue
}

// Limits of timers.
const (
	TimerOpsMax          = 256                    // operations of a call
	TimerPayloadBytesMax = 1 << 20                // of the payload, record key and headers together
	TimerHorizon         = 36525 * 24 * time.Hour // longest delay: 100 years
	TimerPageDefault     = 100
	TimerPageMax         = 1000
	TimerCountMax        = 10_000 // timers counted per queue
)
