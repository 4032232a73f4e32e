package maintenance

import (
	"fmt"
	"slices"

	"queenmq/queen/internal/record"
	"queenmq/queen/internal/segment"
	"queenmq/store"
)

// compacted is a segment from which records were removed.
type compacted struct {
	store.CompactedSegment
	changed       bool
	removed       int    // number of records
	tombstonesDue uint32 // earliest tombstone expiry, or 0 if none remain
}

// batchEdit returns what remains of a batch: its data and header entry. last marks the segment's last batch.
type batchEdit func(b *segment.Batch, last bool) ([]byte, segment.BatchEntry, error)

// rewriteSegment applies edit to each batch of a segment. Offsets, ids and timestamps stay.
func rewriteSegment(row store.SegmentRow, edit batchEdit) (out compacted, err error) {
	h, err := segment.DecodeHeader(row.Header)
	if err != nil {
		return out, segment.DecodeError(row.End, err)
	}
	s, err := segment.LoadRow(row)
	if err != nil {
		return out, err
	}
	out.CompactedSegment = store.CompactedSegment{End: row.End, Was: row.Header, NewEnd: row.End}
	entries := h.Entries[:0:0]
	data := make([]byte, 0, len(s.Data))
	next := s.Base
	for i := range s.Batches {
		b := &s.Batches[i]
		kept, entry, err := edit(b, i == len(s.Batches)-1)
		if err != nil {
			return out, fmt.Errorf("batch at offset %d: %w", b.Base, err)
		}
		out.removed += int(b.Entry.Records - entry.Records)
		out.changed = out.changed || entry != b.Entry
		if entry.Records == 0 {
			continue
		}
		entry.Gap = uint32(b.Base - next)
		entries = append(entries, entry)
		data = append(data, kept...)
		next = b.Last() + 1
		out.Records += int(entry.Records)
		if due := entry.TombstonesDue; due != 0 && (out.tombstonesDue == 0 || due < out.tombstonesDue) {
			out.tombstonesDue = due
		}
	}
	out.Size = len(data)
	if !out.changed || out.Records == 0 {
		return out, nil
	}
	h.Entries = entries
	out.NewEnd = next - 1
	out.Header, out.Data = segment.Encode(h, data)
	return out, nil
}

// keepOffsets returns a segment with only the records at the given ascending offsets. If it loses none, it has no data.
func keepOffsets(row store.SegmentRow, kept []int64) (store.CompactedSegment, error) {
	out, err := rewriteSegment(row, func(b *segment.Batch, _ bool) ([]byte, segment.BatchEntry, error) {
		drop := func(delta int) bool {
			_, found := slices.BinarySearch(kept, b.Base+int64(delta))
			return !found
		}
		removed := 0
		err := record.Each(b.Data, segment.StoredRecordsMax, func(r record.Record) error {
			if drop(int(r.OffsetDelta)) {
				removed++
			}
			return nil
		})
		if err != nil {
			return nil, b.Entry, err
		}
		return dropRecords(b, b.Entry, removed, drop)
	})
	return out.CompactedSegment, err
}

// dropRecords returns a batch without the records that drop selects. removed is their number.
func dropRecords(b *segment.Batch, entry segment.BatchEntry, removed int, drop func(delta int) bool) ([]byte, segment.BatchEntry, error) {
	switch removed {
	case 0:
		return b.Data, entry, nil
	case int(entry.Records):
		entry.Records = 0
		return nil, entry, nil
	}
	data, info, err := record.DropRecords(b.Data, drop, segment.StoredRecordsMax)
	if err != nil {
		return nil, entry, err
	}
	entry.Length, entry.Records, entry.MaxTimestamp = uint32(len(data)), uint32(info.Records), info.MaxTimestamp
	return data, entry, nil
}
