package queen

import (
	"context"
	"time"

	"queenmq/queen/internal/reader"
)

// ChangesQuery asks which partitions of a queue were written to.
//
//	type ChangesQuery struct {
//		Queue string
//		Since time.Time // at or after; zero: all partitions
//		From  int       // first partition number to consider
//		Limit int       // page size, 1 to ChangesMax
//	}
type ChangesQuery = reader.ChangesQuery

// Changes is the result of a ChangesQuery.
//
//	type Changes struct {
//		Err        error
//		Partitions []ChangedPartition
//		More       int // From for the next page; 0 after the last page
//	}
type Changes = reader.Changes

// ChangedPartition describes a partition and its last write.
//
//	type ChangedPartition struct {
//		ID          int64
//		Number      int
//		Name        string
//		LogStart    int64
//		LastOffset  int64     // −1: nothing was ever written
//		LastWriteAt time.Time // by the database's clock; zero: never
//	}
type ChangedPartition = reader.ChangedPartition

// FetchItem selects a partition by name and an offset to read from.
//
//	type FetchItem struct {
//		Queue     string
//		Partition string // empty: Default
//		Offset    int64
//		MaxBytes  int
//	}
type FetchItem = reader.FetchItem

// FetchRequest reads messages by offset without committing offsets.
//
//	type FetchRequest struct {
//		Items    []FetchItem
//		MinBytes int           // wait until this many bytes are available
//		MaxWait  time.Duration // longest wait for MinBytes
//		MaxBytes int           // soft limit on batch bytes over all items; the first message is always returned
//		// Room, if set, receives the response's memory reservation. The caller must release it.
//		Room *AnswerRoom
//	}
type FetchRequest = reader.FetchRequest

// Fetched is the result of a FetchItem.
//
//	type Fetched struct {
//		Err           error
//		Messages      []StoredMessage
//		LogStart      int64
//		HighWatermark int64
//	}
type Fetched = reader.Fetched

// SizeAnswer is a partition's size in bytes, before storage compression.
//
//	type SizeAnswer struct {
//		Err  error
//		Size int64
//	}
type SizeAnswer = reader.SizeResult

// ActiveProducer is an idempotent producer's state in a partition.
//
//	type ActiveProducer struct {
//		ProducerID
//		LastSequence   int32
//		LastWrite      time.Time // by the database's clock
//		TxnOpen        bool      // it has records of an open transaction in the partition
//		TxnStartOffset int64     // the first of them, or -1
//	}
type ActiveProducer = reader.ActiveProducer

// OffsetQuery asks for an offset by time: the first record whose timestamp is
// at or after Timestamp (milliseconds), or one of the special values.
//
//	type OffsetQuery struct {
//		Partition    PartitionRef
//		Timestamp    int64
//		CurrentEpoch int32 // −1: not checked
//		// ReadCommitted treats the last stable offset as the end of the log.
//		ReadCommitted bool
//	}
type OffsetQuery = reader.OffsetQuery

// OffsetAnswer is the result of an OffsetQuery. Offset and Timestamp are -1 if no record
// matches.
//
//	type OffsetAnswer struct {
//		Err       error
//		Offset    int64
//		Timestamp int64
//		Epoch     int32 // of the record found; −1 for none
//	}
type OffsetAnswer = reader.OffsetResult

// EpochQuery asks where a leader epoch ended (Kafka's OffsetForLeaderEpoch).
//
//	type EpochQuery struct {
//		Partition    PartitionRef
//		CurrentEpoch int32 // −1: not checked
//		Epoch        int32
//	}
type EpochQuery = reader.EpochQuery

// EpochAnswer is the result of an EpochQuery. Both fields of End are -1 for an unknown
// epoch.
//
//	type EpochAnswer struct {
//		Err error
//		End EpochEnd
//	}
type EpochAnswer = reader.EpochResult

// ReadItem asks for one partition's record batches from an offset on.
//
//	type ReadItem struct {
//		Partition PartitionRef
//		Offset    int64
//		MaxBytes  int // soft: a first batch is returned whole
//		// CurrentEpoch is the client's leader epoch, or -1 to skip the check.
//		CurrentEpoch int32
//		// LastFetchedEpoch is the epoch of the client's last record, −1 for none (KIP-595).
//		LastFetchedEpoch int32
//	}
type ReadItem = reader.ReadItem

// ReadRequest reads from several partitions at once.
//
//	type ReadRequest struct {
//		Items    []ReadItem
//		MinBytes int           // wait until this many bytes are available
//		MaxWait  time.Duration // longest wait for MinBytes
//		MaxBytes int           // soft, over all items; a first batch is returned whole
//		// ReadCommitted stops at the last stable offset and fills in ReadResult.Aborted.
//		ReadCommitted bool
//	}
type ReadRequest = reader.ReadRequest

// ReadAnswer is the result of a ReadItem.
//
//	type ReadAnswer struct {
//		Err           error // on error, the watermarks are still set if known, and -1 otherwise
//		LogStart      int64
//		HighWatermark int64 // the next offset to be written
//		LastStable    int64 // the first offset of the oldest open transaction, or HighWatermark
//		// Batches are whole record batches with their offsets patched in, in offset
//		// order, the first one holding Offset or the next offset that exists. They
//		// are immutable and shared: never written to.
//		Batches [][]byte
//		// Diverging is set when LastFetchedEpoch and Offset lie on a truncated branch.
//		Diverging *EpochEnd
//		// Aborted lists the transactions whose batches a read-committed client must drop.
//		Aborted []AbortedTxn
//	}
//
//	// Release recycles the result's buffers. Batches must not be used afterwards, even through
//	// a copy. Every result must be released. The first Release among the results of a Read
//	// frees the memory reservation for all of them.
//	func (*ReadAnswer) Release()
//
//	// CutWhenWanted calls [Reservation.CutWhenWanted] on the reservation shared by all results
//	// of the Read.
//	func (*ReadAnswer) CutWhenWanted(cut func()) (stop func())
type ReadAnswer = reader.ReadResult

// EpochEnd is the end offset of a leader epoch.
//
//	type EpochEnd struct {
//		Epoch     int32
//		EndOffset int64
//	}
type EpochEnd = reader.EpochEnd

// AnswerRoom is one response's share of the response budget. The zero value is empty.
// Release it once the response is sent or abandoned.
//
//	type AnswerRoom struct {
//	}
//
//	// Release frees the reserved bytes. It is idempotent.
//	func (*AnswerRoom) Release()
//
//	// CutWhenWanted calls cut once if the response is still being sent after 5 seconds and
//	// other requests are waiting for memory. cut must not block. It is never called after stop
//	// returns, so the connection can then be reused.
//	func (*AnswerRoom) CutWhenWanted(cut func()) (stop func())
type AnswerRoom = reader.Reservation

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
	return e.reader.Read(ctx, r)
}
