package record

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"queenmq/queen/queentype"
)

// attrDeleteHorizon marks a batch whose base timestamp says when Kafka removes its tombstones. The
// timestamp deltas of its records are relative to that time, so the flag can simply be cleared.
const attrDeleteHorizon = 0x40

// importedSpanMax limits the offsets of an imported batch, because compaction and pops use memory
// for each. A producer's batch with that many records would take at least 28 MiB.
const importedSpanMax = 1 << 22

// Imported is a batch of another cluster's log, ready to be stored.
type Imported struct {
	Base         int64
	LeaderEpoch  int32
	Data         []byte // nil for a marker or an empty batch, which is not stored
	Info         BatchInfo
	Decompressed int // the size of its records, if they are compressed
}

// Import validates the first batch of src, which a Kafka broker has served, and returns the
// remaining bytes. Unlike a produced batch, it may have gaps and LogAppendTime.
//
// It clears the producer and the transactional flag in place. It compresses the records again if
// a common client could not read them.
func Import(src []byte, decompressedMax int) (batch Imported, rest []byte, err error) {
	if len(src) < BatchHeaderLen || src[BatchAtMagic] != batchMagic {
		_, err := ParseHeader(src)
		return batch, nil, err
	}
	length := int64(int32(binary.BigEndian.Uint32(src[batchAtLength:]))) + batchAtEpoch
	if length < BatchHeaderLen || length > int64(len(src)) || !ValidCRC(src[:length]) {
		return batch, nil, fmt.Errorf("a record batch does not match its length or CRC: %w", queentype.ErrCorruptBatch)
	}
	b, rest := src[:length:length], src[length:]
	batch.Base, batch.LeaderEpoch = int64(binary.BigEndian.Uint64(b)), int32(binary.BigEndian.Uint32(b[batchAtEpoch:]))
	attributes := binary.BigEndian.Uint16(b[BatchAtAttributes:])
	if attributes&attrControl != 0 || binary.BigEndian.Uint32(b[batchAtCount:]) == 0 {
		return batch, rest, nil
	}
	if attributes&^uint16(attrUsedByClients|attrDeleteHorizon) != 0 {
		return batch, nil, fmt.Errorf("record batch attributes %#04x have unknown bits set: %w", attributes, queentype.ErrInvalidRecord)
	}
	batch.Info, err = ParseHeader(b)
	if err != nil {
		return batch, nil, err
	}
	if batch.Info.Span > importedSpanMax {
		return batch, nil, fmt.Errorf("record batch covers %d offsets, the limit is %d: %w", batch.Info.Span, importedSpanMax, queentype.ErrTooLarge)
	}
	newest, size, err := scanRecords(b, batch.Info, decompressedMax)
	if err != nil && batch.Info.Codec != CodecNone && !errors.Is(err, queentype.ErrTooLarge) {
		b, err = compressAgain(b, batch.Info.Codec, decompressedMax)
		if err == nil {
			newest, size, err = scanRecords(b, batch.Info, decompressedMax)
		}
	}
	if err != nil {
		return batch, nil, err
	}
	binary.BigEndian.PutUint16(b[BatchAtAttributes:], attributes&^(attrTransactional|attrDeleteHorizon))
	for i := BatchAtProducerID; i < batchAtCount; i++ {
		b[i] = 0xff // -1 as the producer's id, epoch and sequence
	}
	setCRC(b)
	batch.Data, batch.Info.MaxTimestamp = b, newest
	if batch.Info.Codec != CodecNone {
		batch.Decompressed = size
	}
	return batch, rest, nil
}

// scanRecords reads all records of a batch under the codec rules for producers. It returns their
// newest timestamp and their size without compression.
func scanRecords(b []byte, info BatchInfo, decompressedMax int) (newest int64, size int, err error) {
	it, err := iterateWith(decompressProduced, b, info, decompressedMax)
	if err != nil {
		return 0, 0, err
	}
	defer it.close()
	newest, size = math.MinInt64, len(it.rest)
	for r := new(Record); ; newest = max(newest, r.Timestamp) {
		if ok, err := it.Next(r); err != nil || !ok {
			return newest, size, err
		}
	}
}

func compressAgain(b []byte, codec int8, decompressedMax int) ([]byte, error) {
	records, err := decompress(nil, codec, b[BatchHeaderLen:], decompressedMax)
	if err != nil {
		return nil, err
	}
	return BuildBatch(b[:BatchHeaderLen], codec, LevelDefault, records)
}
