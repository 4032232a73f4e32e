package queentype

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/google/uuid"
)

// Header is one record header. Value nil is null, distinct from empty.
type Header struct {
	Key   string
	Value []byte
}

// Message is one native message to push.
type Message struct {
	Queue     string
	Partition string // empty: Default, or in a fixed queue chosen by key, id or round robin
	ID        []byte // nil: generated; otherwise 1–65,535 bytes, the client's transactionId
	Key       []byte // nil is null
	Value     []byte // nil is null (a tombstone)
	Headers   []Header
	TraceID   string // empty: none
}

// PushStatus is the outcome of one pushed message.
type PushStatus string

// The outcomes of a push.
const (
	Queued    PushStatus = "queued"
	Duplicate PushStatus = "duplicate"
	Failed    PushStatus = "error"
)

// Pushed is the outcome of one Message, in request order.
type Pushed struct {
	Status PushStatus
	// MessageID is the stored message's id. For a duplicate it is the original's id. It may be zero
	// if the original was deleted or cannot be read.
	MessageID uuid.UUID
	// TransactionID is the client's id, or the text of MessageID for a generated one.
	TransactionID []byte
	Partition     string // the partition it was routed to
	Offset        int64  // −1 with Failed
	Err           error  // with Failed: one of Errors
	// Unchecked is set if the message has an id but was stored without a search for it, because
	// the queue has no dedup window.
	Unchecked bool
}

// StoredMessage is a message read from the log. Its slices alias its segment and keep that
// segment in memory.
type StoredMessage struct {
	ID uuid.UUID
	// TransactionID is the client's id, or the text of ID if the client gave none.
	TransactionID []byte
	Offset        int64
	Partition     string
	PartitionID   int64
	Key           []byte // nil is null
	Value         []byte // nil is null
	Headers       []Header
	TraceID       string
	Timestamp     time.Time // the record's timestamp
	CreatedAt     time.Time // when it was stored, by the database's clock
	// DeliveryCount is how often the group has received the message, including this
	// delivery. Only Pop sets it.
	DeliveryCount int
	// ExpiredLeases is how many of the group's leases on the message have expired in a row, as when
	// it crashes its workers. Only Pop sets it.
	ExpiredLeases int
	// GroupOffset is 0, unless the message is a replayed dead letter of an ordered group. The group has then
	// finished the later messages of the partition below this offset. Only Pop sets it.
	GroupOffset int64 `cbor:"-"`
	// LastAttempt means that a failure of this delivery is final. Only Pop sets it, at the client's broker.
	LastAttempt bool `cbor:"-"`
}

// IDBase is the message id of the first offset in a run of messages. Later ids count up
// from it, so they need no storage.
//
//	Hi  48 bits milliseconds | 4 bits 0111 | 12 random bits
//	Lo  2 bits 10 | 1 bit 0 | 61 random bits
//
// This is a UUIDv7 whose bit below the variant is 0. A run has at most 2^31 offsets, so
// counting never overflows into the variant.
//
// Hi and Lo are signed, like PostgreSQL's bigint. Every Lo starts with the bits 10, so
// signed and unsigned order agree and a run is an ordinary bigint range. Hi is only
// compared for equality.
type IDBase struct{ Hi, Lo int64 }

// ID returns the message id of the i-th offset after the base, for 0 ≤ i < 2^31.
func (b IDBase) ID(i int64) uuid.UUID {
	var id uuid.UUID
	binary.BigEndian.PutUint64(id[:8], uint64(b.Hi))
	binary.BigEndian.PutUint64(id[8:], uint64(b.Lo+i))
	return id
}

// IDBytesMax limits a client's id (transactionId).
const IDBytesMax = 65_535

// ValidateID checks the length of a client's id. A nil id is valid.
func ValidateID(id []byte) error {
	if id != nil && (len(id) == 0 || len(id) > IDBytesMax) {
		return fmt.Errorf("%w: transactionId must have 1 to %d bytes, got %d; omit it to have one generated",
			ErrInvalidRequest, IDBytesMax, len(id))
	}
	return nil
}

// Limits on headers. The SQL function headers_overhead has the same numbers.
const (
	// HeadersMax limits the headers of a new message or Kafka record.
	HeadersMax = 10_000
	// HeaderOverhead is charged for each header besides its name and value. An empty header
	// takes two bytes in a record, but about this much memory once it is decoded.
	HeaderOverhead = 64
)

// ErrTooManyHeaders is the ErrInvalidRecord of a message with more than HeadersMax headers.
var ErrTooManyHeaders = fmt.Errorf("%w: the message has more than %d headers; move that data to the payload", ErrInvalidRecord, HeadersMax)
