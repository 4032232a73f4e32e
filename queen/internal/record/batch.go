package record

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"
	"time"

	"queenmq/queen/queentype"
)

// A record batch of magic 2, as Kafka clients send it and as it is stored:
//
//	 0 base offset i64        ┐ set by PatchBatch: outside the CRC
//	 8 length i32             │ of what follows it
//	12 leader epoch i32       ┘
//	16 magic i8
//	17 CRC-32C u32             of attributes … end
//	21 attributes i16          bits 0–2 codec, 3 log append time, 4 transactional, 5 control, 6 delete horizon
//	23 last offset delta i32
//	27 base timestamp i64
//	35 max timestamp i64
//	43 producer id i64
//	51 producer epoch i16
//	53 base sequence i32
//	57 record count i32
//	61 records, together compressed by the codec
const (
	batchAtLength        = 8
	batchAtEpoch         = 12
	BatchAtMagic         = 16
	BatchAtCRC           = 17
	BatchAtAttributes    = 21
	batchAtLastDelta     = 23
	BatchAtBaseTimestamp = 27
	BatchAtMaxTimestamp  = 35
	BatchAtProducerID    = 43
	BatchAtProducerEpoch = 51
	BatchAtBaseSequence  = 53
	batchAtCount         = 57
	BatchHeaderLen       = 61

	attrCodecMask     = 0x07
	attrAppendTime    = 0x08
	attrTransactional = 0x10
	attrControl       = 0x20
	attrUsedByClients = attrCodecMask | attrAppendTime | attrTransactional | attrControl

	batchMagic = 2

	noTimestamp = -1 // the record has no timestamp
)

// Castagnoli is the table for the CRC-32C of a batch.
var Castagnoli = crc32.MakeTable(crc32.Castagnoli)

// BatchLimits says what CheckBatch accepts. Above the sizes it returns ErrTooLarge.
type BatchLimits struct {
	BatchBytesMax        int  // the batch as sent
	DecompressedBytesMax int  // its decompressed records; checked before allocating
	Transactional        bool // the request has a transactional id, so the batch must have the flag
}

// BatchInfo summarizes a batch.
type BatchInfo struct {
	Records       int
	Span          int32 // last offset delta + 1: the offsets it consumes
	BaseTimestamp int64
	MinTimestamp  int64 // set by CheckBatch; ignores records without a timestamp
	MaxTimestamp  int64 // CheckBatch takes it from the records, not the header
	ProducerID    int64 // −1: not idempotent
	ProducerEpoch int16
	BaseSequence  int32
	Codec         int8
	LogAppendTime bool
	Keyless       bool // from CheckBatch: a record has no key
}

// CheckBatch verifies that b is exactly one batch that a client may append: length, CRC
// and counts agree, offset deltas are consecutive from 0, and no bytes trail. It does not
// retain b.
//
// A bad CRC or length is ErrCorruptBatch, which clients retry. A fault under a valid CRC
// would recur, so it is ErrInvalidRecord, which they do not retry.
func CheckBatch(b []byte, lim BatchLimits) (BatchInfo, error) { return CheckBatchKeys(b, lim, nil) }

// CheckBatchKeys is CheckBatch that also passes the keys of the records to eachKey, until that returns false. It leaves out
// null keys. A key is valid only during the call.
func CheckBatchKeys(b []byte, lim BatchLimits, eachKey func(key []byte) (more bool)) (BatchInfo, error) {
	if err := Admit(Admission{BytesMax: lim.BatchBytesMax}, MessageFacts{Bytes: len(b)}); err != nil {
		return BatchInfo{}, err
	}
	info, err := ParseHeader(b)
	if err != nil {
		return BatchInfo{}, err
	}
	if got, want := crc32.Checksum(b[BatchAtAttributes:], Castagnoli), binary.BigEndian.Uint32(b[BatchAtCRC:]); got != want {
		return BatchInfo{}, fmt.Errorf("record batch has CRC %08x, but its header declares %08x; send it again: %w", got, want, queentype.ErrCorruptBatch)
	}
	if err := checkProducedHeader(b, info, lim.Transactional); err != nil {
		return BatchInfo{}, err
	}
	it, err := iterateWith(decompressProduced, b, info, lim.DecompressedBytesMax)
	if err != nil {
		return BatchInfo{}, err
	}
	defer it.close()
	newest, oldest := int64(math.MinInt64), int64(math.MaxInt64)
	var r Record
	for headers := 0; ; {
		// The deltas ascend and stay below Span, which is the count: so they are 0, 1, 2, …
		ok, err := it.Next(&r)
		if err != nil {
			return BatchInfo{}, err
		}
		if !ok {
			info.MaxTimestamp, info.MinTimestamp = newest, oldest
			return info, nil
		}
		if r.HeaderCount > headers { // only a new maximum costs a call
			headers = r.HeaderCount
			if err := Admit(Admission{}, MessageFacts{Headers: headers}); err != nil {
				return BatchInfo{}, fmt.Errorf("record %d: %w", r.OffsetDelta, err)
			}
		}
		newest = max(newest, r.Timestamp)
		if r.Key == nil {
			info.Keyless = true
		} else if eachKey != nil {
			more := eachKey(r.Key)
			if !more {
				eachKey = nil
			}
		}
		if r.Timestamp != noTimestamp {
			oldest = min(oldest, r.Timestamp)
		}
	}
}

// checkProducedHeader rejects header values that a producer may not send.
func checkProducedHeader(b []byte, info BatchInfo, transactional bool) error {
	attributes := binary.BigEndian.Uint16(b[BatchAtAttributes:])
	switch {
	case attributes&attrControl != 0:
		return fmt.Errorf("clients may not produce control batches: %w", queentype.ErrInvalidRecord)
	case attributes&attrTransactional != 0 && !transactional:
		return fmt.Errorf("%w: %w without a transactional id in the request", queentype.ErrInvalidRecord, queentype.ErrTransactional)
	case transactional && (attributes&attrTransactional == 0 || info.ProducerID < 0):
		return fmt.Errorf("a request with a transactional id needs transactional batches with a producer id: %w", queentype.ErrInvalidRecord)
	case attributes&^uint16(attrUsedByClients) != 0:
		return fmt.Errorf("record batch attributes %#04x have unknown bits set: %w", attributes, queentype.ErrInvalidRecord)
	case info.LogAppendTime:
		return fmt.Errorf("record batch has timestamp type LogAppendTime; producers must use CreateTime: %w", queentype.ErrInvalidTimestamp)
	case int(info.Span) != info.Records:
		return fmt.Errorf("record batch has %d records but last offset delta %d; deltas must be consecutive from 0: %w", info.Records, info.Span-1, queentype.ErrInvalidRecord)
	case info.ProducerID >= 0 && (info.BaseSequence < 0 || info.ProducerEpoch < 0):
		return fmt.Errorf("record batch of producer %d has epoch %d and base sequence %d; both must be 0 or more: %w",
			info.ProducerID, info.ProducerEpoch, info.BaseSequence, queentype.ErrInvalidRecord)
	}
	return nil
}

// ParseHeader parses the header of exactly one batch. It checks neither the CRC nor the
// records.
func ParseHeader(b []byte) (BatchInfo, error) {
	if len(b) < BatchHeaderLen {
		return BatchInfo{}, fmt.Errorf("%d bytes are too few for a record batch header: %w", len(b), queentype.ErrInvalidRecord)
	}
	if magic := int8(b[BatchAtMagic]); magic != batchMagic {
		return BatchInfo{}, fmt.Errorf("record batch has magic %d, only 2 is supported; use a client for Kafka 0.11 or later: %w", magic, queentype.ErrInvalidRecord)
	}
	length := int64(int32(binary.BigEndian.Uint32(b[batchAtLength:]))) + batchAtEpoch
	if length < BatchHeaderLen || length > int64(len(b)) {
		return BatchInfo{}, fmt.Errorf("record batch declares %d bytes but has %d: %w", length, len(b), queentype.ErrCorruptBatch)
	}
	if length < int64(len(b)) {
		return BatchInfo{}, fmt.Errorf("%d bytes follow the record batch; send exactly one batch per partition: %w", int64(len(b))-length, queentype.ErrInvalidRecord)
	}
	attributes := binary.BigEndian.Uint16(b[BatchAtAttributes:])
	info := BatchInfo{
		BaseTimestamp: int64(binary.BigEndian.Uint64(b[BatchAtBaseTimestamp:])),
		MaxTimestamp:  int64(binary.BigEndian.Uint64(b[BatchAtMaxTimestamp:])),
		ProducerID:    int64(binary.BigEndian.Uint64(b[BatchAtProducerID:])),
		ProducerEpoch: int16(binary.BigEndian.Uint16(b[BatchAtProducerEpoch:])),
		BaseSequence:  int32(binary.BigEndian.Uint32(b[BatchAtBaseSequence:])),
		Codec:         int8(attributes & attrCodecMask),
		LogAppendTime: attributes&attrAppendTime != 0,
	}
	if info.ProducerID < 0 {
		info.ProducerID, info.ProducerEpoch, info.BaseSequence = -1, -1, -1
	}
	count := int32(binary.BigEndian.Uint32(b[batchAtCount:]))
	lastDelta := int32(binary.BigEndian.Uint32(b[batchAtLastDelta:]))
	if count <= 0 || lastDelta < count-1 || lastDelta == math.MaxInt32 {
		return BatchInfo{}, fmt.Errorf("record batch has an invalid record count (%d) or last offset delta (%d): %w", count, lastDelta, queentype.ErrInvalidRecord)
	}
	info.Records, info.Span = int(count), lastDelta+1
	return info, nil
}

// Each calls f for every record of a stored batch, in offset order, and stops at the first
// error. Offset deltas may have gaps. A record's slices are valid only until f returns.
// Nothing is allocated per record.
func Each(b []byte, decompressedMax int, f func(r Record) error) error {
	info, err := ParseHeader(b)
	if err != nil {
		return err
	}
	it, err := iterate(b, info, decompressedMax)
	if err != nil {
		return err
	}
	defer it.close()
	var r Record
	for {
		ok, err := it.Next(&r)
		if err != nil || !ok {
			return err
		}
		if err := f(r); err != nil {
			return err
		}
	}
}

// FindTimestamp returns the first record with an offset delta of at least from and a
// timestamp of at least t.
func FindTimestamp(b []byte, decompressedMax int, t, from int64) (delta int32, timestamp int64, found bool, err error) {
	info, err := ParseHeader(b)
	if err != nil {
		return 0, 0, false, err
	}
	it, err := iterate(b, info, decompressedMax)
	if err != nil {
		return 0, 0, false, err
	}
	defer it.close()
	var r Record
	for {
		ok, err := it.Next(&r)
		if err != nil || !ok {
			return 0, 0, false, err
		}
		if r.Timestamp >= t && int64(r.OffsetDelta) >= from {
			return r.OffsetDelta, r.Timestamp, true, nil
		}
	}
}

// FindMaxTimestamp returns the first record with the batch's highest timestamp.
func FindMaxTimestamp(b []byte, decompressedMax int) (delta int32, timestamp int64, err error) {
	timestamp = math.MinInt64
	first := true
	err = Each(b, decompressedMax, func(r Record) error {
		if first || r.Timestamp > timestamp {
			delta, timestamp, first = r.OffsetDelta, r.Timestamp, false
		}
		return nil
	})
	return delta, timestamp, err
}

// ValidCRC reports whether b has a complete batch header and matches its checksum.
func ValidCRC(b []byte) bool {
	return len(b) >= BatchHeaderLen && crc32.Checksum(b[BatchAtAttributes:], Castagnoli) == binary.BigEndian.Uint32(b[BatchAtCRC:])
}

// setCRC recomputes the checksum of a modified batch.
func setCRC(b []byte) {
	binary.BigEndian.PutUint32(b[BatchAtCRC:], crc32.Checksum(b[BatchAtAttributes:], Castagnoli))
}

// PatchBatch sets the base offset and leader epoch in place. The CRC covers neither.
func PatchBatch(b []byte, base int64, epoch int32) {
	binary.BigEndian.PutUint64(b, uint64(base))
	binary.BigEndian.PutUint32(b[batchAtEpoch:], uint32(epoch))
}

// StampBatch switches a batch to LogAppendTime, which gives all its records the timestamp
// now.
func StampBatch(b []byte, info *BatchInfo, now time.Time) {
	info.LogAppendTime, info.MaxTimestamp = true, now.UnixMilli()
	attributes := binary.BigEndian.Uint16(b[BatchAtAttributes:])
	binary.BigEndian.PutUint16(b[BatchAtAttributes:], attributes|attrAppendTime)
	binary.BigEndian.PutUint64(b[BatchAtMaxTimestamp:], uint64(info.MaxTimestamp))
	setCRC(b)
}

// Iterator reads the records of one batch. It does not allocate for an uncompressed batch.
type Iterator struct {
	rest    []byte
	info    BatchInfo
	read    int
	last    int32 // offset delta of the previous record
	scratch *recordBuffer
}

// iterate returns an iterator over b. Decompressed records use a pooled buffer until
// close.
func iterate(b []byte, info BatchInfo, decompressedMax int) (Iterator, error) {
	return iterateWith(decompress, b, info, decompressedMax)
}

// decompressor is decompress or decompressProduced.
type decompressor func(dst []byte, codec int8, src []byte, limit int) ([]byte, error)

func iterateWith(decode decompressor, b []byte, info BatchInfo, decompressedMax int) (Iterator, error) {
	if info.Codec == CodecNone {
		return iterateRecords(b[BatchHeaderLen:], info)
	}
	scratch := recordBuffers.Get().(*recordBuffer)
	records, err := decode(scratch.b, info.Codec, b[BatchHeaderLen:], decompressedMax)
	if err != nil {
		scratch.release()
		return Iterator{}, err
	}
	scratch.b = records
	it, err := iterateRecords(records, info)
	if err != nil {
		scratch.release()
		return Iterator{}, err
	}
	it.scratch = scratch
	return it, nil
}

// IterateOwned returns an iterator whose records remain valid, because it uses no pooled
// memory. They may alias b.
func IterateOwned(b []byte, info BatchInfo, decompressedMax int) (Iterator, error) {
	records := b[BatchHeaderLen:]
	if info.Codec != CodecNone {
		var err error
		records, err = decompress(nil, info.Codec, records, decompressedMax)
		if err != nil {
			return Iterator{}, err
		}
	}
	return iterateRecords(records, info)
}

func iterateRecords(records []byte, info BatchInfo) (Iterator, error) {
	if info.Records > len(records)/recordBytesMin {
		return Iterator{}, fmt.Errorf("record batch declares %d records, which cannot fit in %d bytes: %w", info.Records, len(records), queentype.ErrInvalidRecord)
	}
	return Iterator{rest: records, info: info, last: -1}, nil
}

// Next reads a record into r, or returns false at the end. Trailing bytes are an error.
func (it *Iterator) Next(r *Record) (bool, error) {
	if it.read == it.info.Records {
		if len(it.rest) != 0 {
			return false, fmt.Errorf("%d bytes after the last record of the batch: %w", len(it.rest), queentype.ErrInvalidRecord)
		}
		return false, nil
	}
	rest, err := readRecord(it.rest, r)
	if err != nil {
		return false, fmt.Errorf("record %d of the batch: %w: %w", it.read, err, queentype.ErrInvalidRecord)
	}
	if r.OffsetDelta <= it.last || r.OffsetDelta >= it.info.Span {
		return false, fmt.Errorf("record %d of the batch has offset delta %d, must be above %d and below %d: %w",
			it.read, r.OffsetDelta, it.last, it.info.Span, queentype.ErrInvalidRecord)
	}
	if it.info.LogAppendTime {
		r.Timestamp = it.info.MaxTimestamp
	} else {
		r.Timestamp += it.info.BaseTimestamp
	}
	it.rest, it.last = rest, r.OffsetDelta
	it.read++
	return true, nil
}

// close releases the scratch buffer, which invalidates the records read so far.
func (it *Iterator) close() {
	it.scratch.release()
	it.scratch, it.rest = nil, nil
}

// LastOffset returns the last offset that a batch covers, after PatchBatch.
func LastOffset(batch []byte) int64 {
	return int64(binary.BigEndian.Uint64(batch)) + int64(int32(binary.BigEndian.Uint32(batch[batchAtLastDelta:])))
}

// IsCompressed reports whether b's header names a codec. b need not be a valid batch.
func IsCompressed(b []byte) bool {
	return len(b) >= BatchHeaderLen && binary.BigEndian.Uint16(b[BatchAtAttributes:])&attrCodecMask != 0
}
