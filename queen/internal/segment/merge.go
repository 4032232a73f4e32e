package segment

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/klauspost/compress/s2"

	"queenmq/store"
)

// Merge combines adjacent rows of one leader epoch that span fewer than 2^31 offsets. It keeps
// every batch, offset, message id and creation time. It stops before a row that is unreadable
// or names another id header; len(Was) is the number of rows merged. Only an unreadable first
// row is an error. With inObject, the caller must replace Data with a reference to it.
func Merge(rows []store.SegmentRow, inObject bool) (*store.MergedSegment, error) {
	m := &store.MergedSegment{Partition: rows[0].Partition, FirstEnd: rows[0].End}
	h := Header{InObject: inObject}
	var sources []*Segment
	var data [][]byte
	base, next := rows[0].Base, rows[0].Base
	for i, row := range rows {
		s, err := Load(row.Base, row.End, row.Epoch, row.CreatedAt, row.Header, row.Data)
		if err != nil && i == 0 {
			return nil, err
		}
		if err != nil || s.idHeader != "" && h.IDHeader != "" && s.idHeader != h.IDHeader {
			break
		}
		h.IDHeader = cmp.Or(h.IDHeader, s.idHeader)
		for _, run := range s.runs {
			first := s.Base + int64(run.First)
			h.Runs = append(h.Runs, IDRun{uint32(first - base), run.Base})
			h.Times = append(h.Times, s.createdAt(first).UnixMicro())
		}
		for _, b := range s.Batches {
			b.Entry.Gap, next = uint32(b.Base-next), b.Last()+1
			h.Entries = append(h.Entries, b.Entry)
			h.Transactional = h.Transactional || b.Entry.Flags&FlagTransactional != 0
		}
		sources, data = append(sources, s), append(data, s.Data)
		m.Was, m.LastEnd = append(m.Was, row.Header), row.End
	}
	m.Data = h.encodeMerged(bytes.Join(data, nil))
	m.Header = h.AppendTo(nil)
	for i, run := range h.Runs {
		m.Offsets, m.Times = append(m.Offsets, base+int64(run.First)), append(m.Times, time.UnixMicro(h.Times[i]))
	}
	return m, verifyMerged(m, sources)
}

// verifyMerged reads the result back, because storing it deletes the only other copy.
func verifyMerged(m *store.MergedSegment, sources []*Segment) error {
	merged, err := Load(sources[0].Base, m.LastEnd, sources[0].Epoch, time.Time{}, m.Header, m.Data)
	if err != nil {
		return err
	}
	rest := merged.Batches
	for _, s := range sources {
		for _, b := range s.Batches {
			if !bytes.Equal(rest[0].Data, b.Data) || merged.ID(b.Last()) != s.ID(b.Last()) || !merged.createdAt(b.Base).Equal(s.createdAt(b.Base)) {
				return fmt.Errorf("merging would change the batch at offset %d", b.Base)
			}
			rest = rest[1:]
		}
	}
	return nil
}

// encodeMerged returns the stored data of a merged segment, and updates the header. Small
// batches compress well only together, so the form is:
//
//	u32 CRC-32C of the block | S2 block of all batches
func (h *Header) encodeMerged(data []byte) []byte {
	h.dropUnusedRuns()
	out := make([]byte, blockPrefixLen+s2.MaxEncodedLen(len(data)))
	block := s2.Encode(out[blockPrefixLen:], data)
	h.block = worthCompressing(blockPrefixLen+len(block), len(data))
	if !h.block {
		return data
	}
	binary.BigEndian.PutUint32(out, store.Checksum(block))
	return bytes.Clone(out[:blockPrefixLen+len(block)])
}

// dropUnusedRuns removes the runs, except the first, whose batches were all compacted away.
func (h *Header) dropUnusedRuns() {
	runs, times := h.Runs[:1:1], h.Times[:1:1]
	i, end := 1, uint32(0)
	for _, e := range h.Entries {
		start := end + e.Gap
		for end = start + e.Span; i < len(h.Runs) && h.Runs[i].First < end; i++ {
			if i+1 == len(h.Runs) || h.Runs[i+1].First > start {
				runs, times = append(runs, h.Runs[i]), append(times, h.Times[i])
			}
		}
	}
	h.Runs, h.Times = runs, times
}

func decodeBlock(data []byte) ([]byte, error) {
	if len(data) < blockPrefixLen || binary.BigEndian.Uint32(data) != store.Checksum(data[blockPrefixLen:]) {
		return nil, errors.New("the compressed data does not match its checksum")
	}
	n, err := s2.DecodedLen(data[blockPrefixLen:])
	if err != nil || n > decompressedBytesMax {
		return nil, fmt.Errorf("the compressed data declares %d bytes, the limit is %d", n, decompressedBytesMax)
	}
	return s2.Decode(store.Borrow(n)[:n], data[blockPrefixLen:])
}
