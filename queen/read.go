package queen

import (
	"context"
	"time"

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

// Changed lists the partitions that were written to. The results cover every write by any
// broker before safe, a time on the database clock. Pass safe as the next Since to miss no
// write.
func (e *Engine) Changed(ctx context.Context, qs []ChangesQuery) (safe time.Time, out []Changes, err error) {
	return e.reader.Changed(ctx, qs)
}

// Fetch is Read for the HTTP API. It returns decoded messages, with one result per item,
// and commits no offsets.
func (e *Engine) Fetch(ctx context.Context, r FetchRequest) ([]Fetched, error) {
	return e.reader.Fetch(ctx, r)
}

// Sizes queries the size of each partition, in order.
func (e *Engine) Sizes(ctx context.Context, refs []PartitionRef) ([]SizeAnswer, error) {
	return e.reader.Sizes(ctx, refs)
}

// Producers lists a partition's first 10,000 unexpired idempotent producers, ordered by
// id.
func (e *Engine) Producers(ctx context.Context, ref PartitionRef) ([]ActiveProducer, error) {
	return e.reader.Producers(ctx, ref)
}

// Offsets looks up offsets in PostgreSQL, with one result per query.
func (e *Engine) Offsets(ctx context.Context, qs []OffsetQuery) ([]OffsetAnswer, error) {
	return e.reader.Offsets(ctx, qs)
}

// EpochEnds looks up the end offsets of leader epochs in PostgreSQL, with one result per
// query.
func (e *Engine) EpochEnds(ctx context.Context, qs []EpochQuery) ([]EpochAnswer, error) {
	return e.reader.EpochEnds(ctx, qs)
}

// Read returns one result per item, in order. It waits until MinBytes are available, an
// item fails, MaxWait passes or ctx is done. The caller must release every result.
func (e *Engine) Read(ctx context.Context, r ReadRequest) ([]ReadAnswer, error) {
	e.offsetsTopic.BeforeRead(ctx, &r)
	return e.reader.Read(ctx, r)
}
