package queentype

import (
	"time"

	"github.com/google/uuid"
)

// IDQuery asks where a queue has a transaction id.
type IDQuery struct {
	Queue     string
	Partition string // empty: all partitions
	ID        []byte
}

// IDMatch is an occurrence of an id.
type IDMatch struct {
	Partition   string
	PartitionID int64
	Offset      int64
	StoredAt    time.Time // by the database's clock
	// Stored reports whether the message is in the log. An id can outlive its message.
	Stored    bool
	MessageID uuid.UUID // zero if it is not, or while an open Kafka transaction hides it
	// DeduplicatedUntil is when the id leaves the window, or zero if a push would store it
	// again now. DedupMaxIDs and changes of the window can move that time. All copies in a partition have the same.
	DeduplicatedUntil time.Time
	// QueueWide means that the id is deduplicated in all partitions, and not only in this one.
	QueueWide bool
	// InTransaction means that the message's Kafka transaction is open. Stored is then false, and a
	// push of the id waits.
	InTransaction bool
}

// IDSearch is the result of FindID.
type IDSearch struct {
	// Matches has up to 100 copies, by partition number. The first of a partition is the one that a
	// push is compared with. The others follow, newest first.
	Matches []IDMatch
	// Complete is false if a limit kept messages from being searched, or copies from being listed. Without matches, it
	// is still certain that the id is not deduplicated, unless TimedOut is set.
	Complete bool
	// TimedOut means that the context's deadline left no time for some partitions. Name the
	// partition to search it.
	TimedOut bool
	// Rejection says why the queue has rejected a message with the id that was pushed from SQL, or that a timer has.
	Rejection string
}

// NewestWrites has the partitions of a queue that were written last.
type NewestWrites struct {
	// From and Before hold, by partition number, the offsets that became readable after the given position.
	// Before is exclusive. The ranges of successive calls have no overlap, and no gap unless More is set.
	From, Before map[int]int64
	Position     []int64 // for the next call
	More         bool    // a limit may have left earlier writes out
}

// WriteTotals counts the messages that a broker has received since it started.
type WriteTotals struct {
	Stored     int64
	Duplicates int64 // not stored, because their id was known
}
