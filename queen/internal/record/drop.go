package record

import (
	"encoding/binary"
	"fmt"

	"queenmq/queen/queentype"
)

// DropRecords returns a copy of b without the records for which drop is true. At least one
// must remain. Offset deltas, sequence and codec are kept, so dropped records leave gaps,
// as after compaction.
func DropRecords(b []byte, drop func(delta int) bool, decompressedMax int) ([]byte, BatchInfo, error) {
	info, err := ParseHeader(b)
	if err != nil {
		return nil, info, err
	}
	records := b[BatchHeaderLen:]
	if info.Codec != CodecNone {
		records, err = decompress(nil, info.Codec, records, decompressedMax)
		if err != nil {
			return nil, info, err
		}
	}
	kept := make([]byte, 0, len(records))
	n := 0
	newest := int64(0)
	for first := true; len(records) > 0; {
		var r Record
		rest, err := readRecord(records, &r)
		if err != nil {
			return nil, info, fmt.Errorf("drop records: %w: %w", err, queentype.ErrInvalidRecord)
		}
		if !drop(int(r.OffsetDelta)) {
			kept = append(kept, records[:len(records)-len(rest)]...)
			n++
			if ts := info.BaseTimestamp + r.Timestamp; first || ts > newest {
				newest, first = ts, false
			}
		}
		records = rest
	}
	if n == 0 {
		panic("BUG: every record of a batch was dropped")
	}
	d, err := BuildBatch(b[:BatchHeaderLen], info.Codec, LevelDefault, kept)
	if err != nil {
		return nil, info, fmt.Errorf("drop records: %w", err)
	}
	binary.BigEndian.PutUint32(d[batchAtCount:], uint32(n))
	if !info.LogAppendTime {
		binary.BigEndian.PutUint64(d[BatchAtMaxTimestamp:], uint64(newest))
	}
	setCRC(d)
	info, err = ParseHeader(d)
	return d, info, err
}

// SetSpan makes b cover span offsets, in place. b must have no record beyond them.
func SetSpan(b []byte, info *BatchInfo, span int32) {
	info.Span = span
	binary.BigEndian.PutUint32(b[batchAtLastDelta:], uint32(span-1))
	setCRC(b)
}
