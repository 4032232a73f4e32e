package segment

import (
	"errors"
	"fmt"
	"slices"

	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
)

var errExtracted = errors.New("no further record is needed")

// Extract copies records out of the segment, so that they can be kept without it. It calls wanted for each record from
// the offset from to last. If that returns true, it passes keep a view of the segment that has only this record and
// ends with it. It stops when keep returns false. A key is valid only during the call.
func (s *Segment) Extract(from, last int64, wanted func(offset int64, key []byte) bool, keep func(*Segment) bool) error {
	for i := s.find(from); i < len(s.Batches) && s.Batches[i].Base <= last; i++ {
		b := &s.Batches[i]
		if b.Entry.Flags&FlagControl != 0 {
			continue
		}
		if !record.ValidCRC(b.Data) {
			return fmt.Errorf("batch at offset %d does not match its CRC: %w", b.Base, queentype.ErrCorruptBatch)
		}
		err := record.Each(b.Data, StoredRecordsMax, func(r record.Record) error {
			offset := b.Base + int64(r.OffsetDelta)
			if offset > last {
				return errExtracted
			}
			if offset < from || !wanted(offset, r.Key) {
				return nil
			}
			single, err := s.single(b, &r)
			if err != nil {
				return err
			}
			more := keep(single)
			if !more {
				return errExtracted
			}
			return nil
		})
		if errors.Is(err, errExtracted) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("batch at offset %d: %w", b.Base, err)
		}
	}
	return nil
}

// single returns a view of s with only the record r of b. The view keeps s.Base, from which message ids are counted.
func (s *Segment) single(b *Batch, r *record.Record) (*Segment, error) {
	data, err := record.Single(b.Data, r)
	if err != nil {
		return nil, err
	}
	offset, entry := b.Base+int64(r.OffsetDelta), b.Entry
	entry.Length, entry.Gap, entry.Span, entry.Records, entry.MaxTimestamp = uint32(len(data)), uint32(offset-s.Base), 1, 1, r.Timestamp
	run := s.runAt(offset)
	return &Segment{
		Base: s.Base, End: offset, Epoch: s.Epoch, CreatedAt: s.createdAt(offset), idHeader: s.idHeader,
		runs: slices.Clone(s.runs[run : run+1]), Batches: []Batch{{offset, data, entry}}, Data: data,
	}, nil
}

// Keys calls each with the key of every record from the offset from on, and with whether Queen has encoded that record.
// A key is valid only during the call.
func (s *Segment) Keys(from int64, each func(key []byte, native bool)) error {
	for i := s.find(from); i < len(s.Batches); i++ {
		b := &s.Batches[i]
		if b.Entry.Flags&FlagControl != 0 {
			continue
		}
		if err := record.Each(b.Data, StoredRecordsMax, func(r record.Record) error {
			if b.Base+int64(r.OffsetDelta) >= from {
				each(r.Key, b.Entry.Origin == originNative)
			}
			return nil
		}); err != nil {
			return fmt.Errorf("batch at offset %d: %w", b.Base, err)
		}
	}
	return nil
}
