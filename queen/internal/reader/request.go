package reader

import (
	"time"

	"queenmq/queen/internal/model"
	"queenmq/store"
)

// ReadItem asks for one partition's record batches from an offset on.
type ReadItem struct {
	Partition model.PartitionRef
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
	// ReadCommitted stops at the last stable offset and fills in ReadResult.Aborted.
	ReadCommitted bool

	sizeFactor int  // bytes of response budget per batch byte
	once       bool // do not wait for a slow object either
	// punctual ends the wait for a slow object at MaxWait, because a Kafka fetch blocks its
	// connection. Other callers may take an empty result for the end of the log.
	punctual bool
}

// ReadResult is the result of a ReadItem.
type ReadResult struct {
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

	buffers     *pooledBuffers // nil if the batches are shared with the cache
	reservation *Reservation   // shared by all results of one Read
}

// pooledBuffers holds buffers that belong to a single result.
type pooledBuffers struct{ rows [][]byte }

// Release recycles the result's buffers. Batches must not be used afterwards, even through
// a copy. Every result must be released. The first Release among the results of a Read
// frees the memory reservation for all of them.
func (a *ReadResult) Release() {
	if a.reservation != nil {
		a.reservation.Release()
		a.reservation = nil
	}
	if a.buffers == nil {
		return
	}
	for _, row := range a.buffers.rows {
		store.Recycle(row)
	}
	a.buffers.rows, a.Batches = nil, nil
}

// CutWhenWanted calls [Reservation.CutWhenWanted] on the reservation shared by all results
// of the Read.
func (a *ReadResult) CutWhenWanted(cut func()) (stop func()) {
	if a.reservation == nil {
		return func() {}
	}
	return a.reservation.CutWhenWanted(cut)
}

// EpochEnd is the end offset of a leader epoch.
type EpochEnd struct {
	Epoch     int32
	EndOffset int64
}
