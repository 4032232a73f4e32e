package queen

import (
	"context"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/writer"
	"queenmq/store"
)

// IDQuery asks where a queue has a transaction id.
//
//	type IDQuery struct {
//		Queue     string
//		Partition string // empty: all partitions
//		ID        []byte
//	}
type IDQuery = reader.IDQuery

// IDMatch is an occurrence of an id.
//
//	type IDMatch struct {
//		Partition   string
//		PartitionID int64
//		Offset      int64
//		StoredAt    time.Time // by the database's clock
//		// Stored reports whether the message is in the log. An id can outlive its message.
//		Stored    bool
//		MessageID uuid.UUID // zero if it is not, or while an open Kafka transaction hides it
//		// DeduplicatedUntil is when the id leaves the window, or zero if a push would store it
//		// again now. DedupMaxIDs and changes of the window can move that time.
//		DeduplicatedUntil time.Time
//	}
type IDMatch = reader.IDMatch

// IDSearch is the result of FindID.
//
//	type IDSearch struct {
//		Matches []IDMatch // at most one per partition, by partition number
//		// Complete is false if a limit kept messages from being searched. Without matches, it
//		// is still certain that the id is not deduplicated.
//		Complete bool
//	}
type IDSearch = reader.IDSearch

// WriteTotals counts the messages that a broker has received since it started.
//
//	type WriteTotals struct {
//		Stored     int64
//		Duplicates int64 // not stored, because their id was known
//	}
type WriteTotals = writer.Totals

// OffsetRange is a range of offsets in a partition, which is given by its id.
//
//	type OffsetRange struct{ Partition, From, To int64 }
type OffsetRange = store.OffsetRange

// FindID reports whether a queue has a transaction id, where, and until when it is
// deduplicated. A producer that got no response should retry instead of calling FindID,
// because its first attempt may still be in flight.
func (e *Engine) FindID(ctx context.Context, q IDQuery) (IDSearch, error) {
	return e.reader.FindID(ctx, q)
}

// GaplessEnds returns for each range an offset below which every offset of the range holds one
// message. It reads no message data, so the offset may be lower than necessary.
func (e *Engine) GaplessEnds(ctx context.Context, ranges []OffsetRange) ([]int64, error) {
	ends, err := e.db.GaplessEnds(ctx, ranges)
	return ends, dbcall.Wrap("count messages", err)
}

// WriteTotals returns this broker's counters. It does not query the database.
func (e *Engine) WriteTotals() WriteTotals { return e.writer.Totals() }

// GroupMembership describes a Kafka group as its coordinator sees it. The Kafka listener
// provides it.
type GroupMembership struct {
	State    string // Kafka's name, such as Stable or Empty
	Protocol string // classic, consumer or share; empty if the coordinator does not hold the group
	Assignor string
	Members  []GroupMember
}

// GroupMember is a member of a Kafka group.
type GroupMember struct {
	ID, InstanceID string
	ClientID, Host string
	Assigned       map[string][]int32 // partition numbers by topic
}
