package kafkaread

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The layout of a record batch. Its first 17 bytes are the same in all formats.
const (
	lengthEnd   = 12
	magicAt     = 16
	crcAt       = 17
	checkedFrom = 21
	lastDeltaAt = 23

	codecBits        = 0x07
	logAppendTimeBit = 0x08
	transactionalBit = 0x10
	controlBit       = 0x20
)

// Mark is the end of a batch.
type Mark struct {
	Offset    int64 // the offset after the batch
	Epoch     int32 // the batch's leader epoch, or -1
	Timestamp int64 // its newest timestamp
}

// Batches holds the committed records of a fetch, and describes the offsets that it covered.
type Batches struct {
	Bytes []byte // whole batches of format 2, without aborted ones, markers and empty ones
	First int64  // the base offset of the first batch of any kind, which may precede the requested offset
	Kept  Mark   // of the last batch in Bytes
	Read  Mark   // of the last batch of any kind; its Offset is the requested one if there is none
	// Missing is the first offset that compaction has removed, or -1. Aborted records and markers
	// that are still in the log are not missing.
	Missing int64
}

// Batches selects the committed batches. It overwrites the response, so call it only once.
func (f *Fetched) Batches() (Batches, error) {
	data, err := upgrade(f.raw.RecordBatches, f.offset)
	if err != nil {
		return Batches{}, err
	}
	out := Batches{Bytes: data[:0], First: f.offset, Read: Mark{Offset: f.offset, Epoch: -1}, Missing: -1}
	aborts := newAborts(f.raw.AbortedTransactions)
	for raw, rest := cutBatch(data); raw != nil; raw, rest = cutBatch(rest) {
		var b kmsg.RecordBatch
		if err := b.ReadFrom(raw); err != nil || b.LastOffsetDelta < 0 {
			return Batches{}, fmt.Errorf("the batch after offset %d is damaged", out.Read.Offset)
		}
		end := b.FirstOffset + int64(b.LastOffsetDelta) + 1
		aborted := aborts.advance(&b)
		control := b.Attributes&controlBit != 0
		if end <= out.Read.Offset {
			continue
		}
		if out.Read.Offset == f.offset {
			out.First = b.FirstOffset
		}
		if thinned := !aborted && !control && b.NumRecords <= b.LastOffsetDelta; out.Missing < 0 && (thinned || b.FirstOffset > out.Read.Offset) {
			out.Missing = out.Read.Offset
		}
		out.Read = Mark{Offset: end, Epoch: b.PartitionLeaderEpoch, Timestamp: b.MaxTimestamp}
		if aborted || control || b.NumRecords == 0 {
			continue
		}
		out.Kept = out.Read
		if n := len(out.Bytes); &data[n] == &raw[0] { // nothing was dropped yet
			out.Bytes = data[:n+len(raw)]
		} else {
			out.Bytes = append(out.Bytes, raw...)
		}
	}
	return out, nil
}

// cutBatch returns the first batch or message of data, or nil if it is cut off, as the last one of
// a response may be.
func cutBatch(data []byte) (batch, rest []byte) {
	if len(data) <= magicAt {
		return nil, nil
	}
	size := lengthEnd + int64(binary.BigEndian.Uint32(data[lengthEnd-4:]))
	if size <= magicAt || size > int64(len(data)) {
		return nil, nil
	}
	return data[:size], data[size:]
}

// batchesBelow returns the batches or messages of data up to the first that reaches offset end.
func batchesBelow(data []byte, end int64) []byte {
	for raw, rest := cutBatch(data); raw != nil; raw, rest = cutBatch(rest) {
		last := int64(binary.BigEndian.Uint64(raw))
		if raw[magicAt] == 2 && len(raw) >= lastDeltaAt+4 {
			last += int64(binary.BigEndian.Uint32(raw[lastDeltaAt:]))
		}
		if last >= end-1 {
			return data[:len(data)-len(rest)]
		}
	}
	return data
}

type abortedTransaction = kmsg.FetchResponseTopicPartitionAbortedTransaction

// aborts follows the aborted transactions of a response through its batches.
type aborts struct {
	ahead []abortedTransaction // by first offset
	open  map[int64]bool       // by producer id
}

func newAborts(list []abortedTransaction) *aborts {
	slices.SortFunc(list, func(a, b abortedTransaction) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	return &aborts{ahead: list, open: make(map[int64]bool)}
}

// advance passes the next batch, and reports whether it belongs to an aborted transaction.
func (a *aborts) advance(b *kmsg.RecordBatch) bool {
	for len(a.ahead) > 0 && a.ahead[0].FirstOffset <= b.FirstOffset+int64(b.LastOffsetDelta) {
		a.open[a.ahead[0].ProducerID], a.ahead = true, a.ahead[1:]
	}
	if b.Attributes&controlBit == 0 {
		return b.Attributes&transactionalBit != 0 && a.open[b.ProducerID]
	}
	// The key of a marker is a version and a type, which is 0 for an abort.
	var marker kmsg.Record
	if marker.ReadFrom(b.Records) == nil && len(marker.Key) >= 4 && binary.BigEndian.Uint16(marker.Key[2:]) == 0 {
		delete(a.open, b.ProducerID)
	}
	return false
}
