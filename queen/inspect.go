package queen

import (
	"context"
	"fmt"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// The package that defines each type documents its fields and methods.
type (
	IDQuery     = queentype.IDQuery
	IDMatch     = queentype.IDMatch
	IDSearch    = queentype.IDSearch
	WriteTotals = queentype.WriteTotals

	// OffsetRange is a range of offsets in a partition, which is given by its id.
	OffsetRange = store.OffsetRange
)

// FindID reports whether a queue has a transaction id, where, and until when it is
// deduplicated. A producer that got no response should retry instead of calling FindID,
// because its first attempt may still be in flight.
func (e *Engine) FindID(ctx context.Context, q IDQuery) (IDSearch, error) {
	if err := e.outbox.AwaitID(ctx, q.Queue, q.ID); err != nil {
		return IDSearch{}, err
	}
	rejection, err := e.outbox.Rejection(ctx, q.Queue, q.ID)
	if err != nil {
		return IDSearch{}, err
	}
	found, err := e.reader.FindID(ctx, q)
	if err != nil && rejection != "" {
		return IDSearch{}, fmt.Errorf("%w; %s", err, rejection)
	}
	found.Rejection = rejection
	return found, err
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
