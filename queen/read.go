package queen

import (
	"queenmq/queen/internal/reader"
	"queenmq/queen/queentype"
)

// Package [queentype] documents the fields and methods of these types.
type (
	ChangesQuery     = queentype.ChangesQuery
	Changes          = queentype.Changes
	ChangedPartition = queentype.ChangedPartition
	FetchItem        = queentype.FetchItem
	FetchRequest     = queentype.FetchRequest
	Fetched          = queentype.Fetched
	SizeAnswer       = queentype.SizeAnswer
	ActiveProducer   = queentype.ActiveProducer
	OffsetQuery      = queentype.OffsetQuery
	OffsetAnswer     = queentype.OffsetAnswer
	EpochQuery       = queentype.EpochQuery
	EpochAnswer      = queentype.EpochAnswer
	ReadItem         = queentype.ReadItem
	ReadRequest      = queentype.ReadRequest
	ReadSession      = queentype.ReadSession
	ReadAnswer       = queentype.ReadAnswer
	EpochEnd         = queentype.EpochEnd
	AnswerRoom       = queentype.AnswerRoom
)

// The limit of Changed, and the special timestamps of OffsetQuery.
const (
	// ChangesMax is the largest page size.
	ChangesMax     = reader.ChangesMax
	AtEnd          = reader.AtEnd          // the high watermark
	AtStart        = reader.AtStart        // the log start offset
	AtMaxTimestamp = reader.AtMaxTimestamp // the record with the highest timestamp (KIP-734)
)
