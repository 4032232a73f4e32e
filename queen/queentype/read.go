package queentype

import (
	"time"

	"queenmq/queen/budget"
	"queenmq/store"
)

// ChangesQuery asks which partitions of a queue were written to.
type ChangesQuery struct {
	Queue string
	Since time.Time // at or after; zero: all partitions
	From  int       // first partition number to consider
	Limit int       // page size, 1 to ChangesMax
}

// Changes is the result of a ChangesQuery.
type Changes struct {
	Err        error
	Partitions []ChangedPartition
	More       int // From for the next page; 0 after the last page
}

// ChangedPartition describes a partition and its last write.
type ChangedPartition struct {
	ID          int64
	Number      int
	Name        string
	LogStart    int64
	LastOffset  int64     // −1: nothing was ever written
	LastWriteAt time.Time // by the database's clock; zero: never
}

// FetchItem selects a partition by name and an offset to read from.
type FetchItem struct {
	Queue     string
	Partition string // empty: Default
	Offset    int64
	MaxBytes  int
	// NoReadAhead is as in store.ReadSpan.
	NoReadAhead bool
}

// FetchRequest reads messages by offset without committing offsets.
type FetchRequest struct {
	Items    []FetchItem
	MinBytes int           // wait until this many bytes are available
	MaxWait  time.Duration // longest wait for MinBytes
	MaxBytes int           // soft limit on batch bytes over all items; the first message is always returned
	// Room, if set, receives the response's memory reservation. The caller must release it.
	Room *AnswerRoom
}

// Fetched is the result of a FetchItem.
type Fetched struct {
	Err           error
	Messages      []StoredMessage
	LogStart      int64
	HighWatermark int64
	Next          int64 // the offset at which to continue; it passes offsets that hold no message
}

// SizeAnswer is a partition's size in bytes, before storage compression.
type SizeAnswer struct {
	Err  error
	Size int64
}

// ActiveProducer is an idempotent producer's state in a partition.
type ActiveProducer struct {
	ProducerID
	LastSequence   int32
	LastWrite      time.Time // by the database's clock
	TxnOpen        bool      // it has records of an open transaction in the partition
	TxnStartOffset int64     // the first of them, or -1
}

// OffsetQuery asks for an offset by time: the first record whose timestamp is
// at or after Timestamp (milliseconds), or one of the special values.
type OffsetQuery struct {
	Partition    PartitionRef
	Timestamp    int64
	CurrentEpoch int32 // −1: not checked
	// ReadCommitted treats the last stable offset as the end of the log.
	ReadCommitted bool
}

// OffsetAnswer is the result of an OffsetQuery. Offset and Timestamp are -1 if no record
// matches.
type OffsetAnswer struct {
	Err       error
	Offset    int64
	Timestamp int64
	Epoch     int32 // of the record found; −1 for none
}

// EpochQuery asks where a leader epoch ended (Kafka's OffsetForLeaderEpoch).
type EpochQuery struct {
	Partition    PartitionRef
	CurrentEpoch int32 // −1: not checked
	Epoch        int32
}

// EpochAnswer is the result of an EpochQuery. Both fields of End are -1 for an unknown
// epoch.
type EpochAnswer struct {
	Err error
	End EpochEnd
}

// ReadItem asks for one partition's record batches from an offset on.
type ReadItem struct {
	Partition PartitionRef
	Offset    int64
	MaxBytes  int // soft: a first batch is returned whole
	// CurrentEpoch is the client's leader epoch, or -1 to skip the check.
	CurrentEpoch int32
	// LastFetchedEpoch is the epoch of the client's last record, −1 for none (KIP-595).
	LastFetchedEpoch int32
}

// ReadRequest reads from several partitions at once.
type ReadRequest struct {
	Items    []ReadItem
	MinBytes int           // wait until this many bytes are available
	MaxWait  time.Duration // longest wait for MinBytes
	MaxBytes int           // soft, over all items; a first batch is returned whole
	// ReadCommitted stops at the last stable offset and fills in ReadAnswer.Aborted.
	ReadCommitted bool
	// Session, if set, makes the read also wait for the partitions of earlier reads.
	Session *ReadSession
}

// ReadAnswer is the result of a ReadItem.
type ReadAnswer struct {
	Err           error // on error, the watermarks are still set if known, and -1 otherwise
	LogStart      int64
	HighWatermark int64 // the next offset to be written
	LastStable    int64 // the first offset of the oldest open transaction, or HighWatermark
	// Batches are whole record batches with their offsets patched in, in offset
	// order, the first one holding Offset or the next offset that exists. They
	// are immutable and shared: never written to.
	Batches [][]byte
	// Diverging is set when LastFetchedEpoch and Offset lie on a truncated branch.
	Diverging *EpochEnd
	// Aborted lists the transactions whose batches a read-committed client must drop.
	Aborted []store.AbortedTxn

	Buffers *PooledBuffers // nil if the batches are shared with the cache
	Room    *AnswerRoom    // shared by all results of one Read
}

// PooledBuffers holds buffers that belong to a single result.
type PooledBuffers struct{ Rows [][]byte }

// Release recycles the result's buffers. Batches must not be used afterwards, even through
// a copy. Every result must be released. The first Release among the results of a Read
// frees the memory reservation for all of them.
func (a *ReadAnswer) Release() {
	if a.Room != nil {
		a.Room.Release()
		a.Room = nil
	}
	if a.Buffers == nil {
		return
	}
	for _, row := range a.Buffers.Rows {
		store.Recycle(row)
	}
	a.Buffers.Rows, a.Batches = nil, nil
}

// CutWhenWanted calls CutWhenWanted of the [AnswerRoom] shared by all results
// of the Read.
func (a *ReadAnswer) CutWhenWanted(cut func()) (stop func()) {
	if a.Room == nil {
		return func() {}
	}
	return a.Room.CutWhenWanted(cut)
}

// EpochEnd is the end offset of a leader epoch.
type EpochEnd struct {
	Epoch     int32
	EndOffset int64
}

// AnswerRoom is one response's share of the response budget. The zero value is empty. Call
// Release() once the response is sent or abandoned. While it is being sent,
// CutWhenWanted(cut func()) (stop func()) calls cut if the client takes more than 5 seconds and
// other requests are waiting for memory. cut must not block, and is never called after stop returns.
type AnswerRoom = budget.Reservation

// ChangesMax is the largest page size.
const ChangesMax = 10_000

// The special timestamps of OffsetQuery (Kafka's ListOffsets).
const (
	AtEnd          int64 = -1 // the high watermark
	AtStart        int64 = -2 // the log start offset
	AtMaxTimestamp int64 = -3 // the record with the highest timestamp (KIP-734)
)

// ReadSession lets successive reads leave out the partitions that an earlier one found at their high
// watermark. Call Changed before each read, and add those partitions again. A read that waits returns
// ErrReadAgain when any partition of the session may have changed.
//
// The zero value is ready to use. It is not safe for concurrent use.
type ReadSession struct {
	// State belongs to the reader. It is nil before the first read.
	State interface {
		Changed() (partitions []PartitionRef, all bool)
		Close()
	}
}

// Changed returns the partitions that may have changed since the last call. If all is true, the next read
// must have every partition.
func (s *ReadSession) Changed() (partitions []PartitionRef, all bool) {
	if s.State == nil {
		return nil, true
	}
	partitions, all = s.State.Changed()
	if all {
		s.Reset()
	}
	return partitions, all
}

// Reset forgets all partitions.
func (s *ReadSession) Reset() {
	if s.State != nil {
		s.State.Close()
		s.State = nil
	}
}
