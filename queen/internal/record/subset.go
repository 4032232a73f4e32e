package record

import (
	"encoding/binary"
	"math"
)

// subset builds a batch from some records of another batch. The records keep their offsets, timestamps and sequence
// numbers. Unlike the result of DropRecords, the batch covers only the offsets from its first record to its last, so a
// response may contain several subsets of one batch.
type subset struct {
	source      []byte
	records     []byte // encoded, without compression
	count       int
	first, last int32 // offset deltas in source
	newest      int64 // the highest timestamp
}

// add appends a record that Each has read from the source.
func (s *subset) add(r *Record) {
	if s.count == 0 {
		s.first, s.newest = r.OffsetDelta, r.Timestamp
	}
	s.count, s.last, s.newest = s.count+1, r.OffsetDelta, max(s.newest, r.Timestamp)
	timestamp := r.Timestamp - int64(binary.BigEndian.Uint64(s.source[BatchAtBaseTimestamp:]))
	delta, headers := int64(r.OffsetDelta-s.first), int64(r.HeaderCount)
	length := 1 + varintSize(timestamp) + varintSize(delta) + bytesSize(r.Key) + bytesSize(r.Value) + varintSize(headers) + len(r.RawHeaders)
	b := append(appendVarint(s.records, int64(length)), 0)
	b = appendVarint(appendVarint(b, timestamp), delta)
	b = appendBytes(appendBytes(b, r.Key), r.Value)
	s.records = append(appendVarint(b, headers), r.RawHeaders...)
}

func (s *subset) batch(codec int8) ([]byte, error) {
	b, err := BuildBatch(s.source[:BatchHeaderLen], codec, LevelDefault, s.records)
	if err != nil {
		return nil, err
	}
	binary.BigEndian.PutUint64(b, binary.BigEndian.Uint64(b)+uint64(s.first))
	binary.BigEndian.PutUint32(b[batchAtLastDelta:], uint32(s.last-s.first))
	binary.BigEndian.PutUint64(b[BatchAtMaxTimestamp:], uint64(s.newest))
	binary.BigEndian.PutUint32(b[batchAtCount:], uint32(s.count))
	if sequence := binary.BigEndian.Uint32(b[BatchAtBaseSequence:]); int32(sequence) >= 0 {
		binary.BigEndian.PutUint32(b[BatchAtBaseSequence:], (sequence+uint32(s.first))&math.MaxInt32)
	}
	setCRC(b)
	return b, nil
}

// Single returns an uncompressed batch with only the record r, which Each has read from b. The caller has verified the
// CRC of b.
func Single(b []byte, r *Record) ([]byte, error) {
	s := subset{source: b}
	s.add(r)
	return s.batch(CodecNone)
}

// Trim returns a batch with the records of b for whose offsets keep is true. It returns b if that is all of them, and
// nil if it is none. The result is compressed only if it would otherwise be larger than b. The caller has verified the
// CRC of b.
func Trim(b []byte, decompressedMax int, keep func(offset int64) bool) ([]byte, error) {
	info, err := ParseHeader(b)
	if err != nil {
		return nil, err
	}
	s, base := subset{source: b}, int64(binary.BigEndian.Uint64(b))
	err = Each(b, decompressedMax, func(r Record) error {
		if keep(base + int64(r.OffsetDelta)) {
			s.add(&r)
		}
		return nil
	})
	switch {
	case err != nil, s.count == 0:
		return nil, err
	case s.count == info.Records:
		return b, nil
	case BatchHeaderLen+len(s.records) > len(b):
		return s.batch(info.Codec)
	default:
		return s.batch(CodecNone)
	}
}
