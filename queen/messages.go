package queen

import (
	"time"

	"queenmq/queen/internal/model"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
)

// Package [queentype] documents the fields and methods of these types.
type (
	Header        = queentype.Header
	Message       = queentype.Message
	PushStatus    = queentype.PushStatus
	Pushed        = queentype.Pushed
	StoredMessage = queentype.StoredMessage
	IDBase        = queentype.IDBase
)

// The outcomes of a push, and the limit on ids.
const (
	Queued    = queentype.Queued
	Duplicate = queentype.Duplicate
	Failed    = queentype.Failed
	// IDBytesMax limits a client's id (transactionId).
	IDBytesMax = model.IDBytesMax
)

// NewIDBase generates a unique base from the time and 73 random bits. It is safe for
// concurrent use.
func NewIDBase(now time.Time) IDBase { return segment.NewIDBase(now) }

// ParseID parses a UUIDv7 in canonical form: 36 lower-case characters. The broker
// generates no other spelling, so no other spelling may match an id base.
func ParseID(text []byte) (hi int64, lo int64, ok bool) { return segment.ParseID(text) }
