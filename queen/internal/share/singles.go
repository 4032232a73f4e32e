package share

import (
	"math"
	"slices"

	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
)

// singles decodes a batch once for all the isolated offsets that a proposal takes from it, such as those of retries.
// Otherwise each offset would mean decoding the batch from its start.
type singles struct {
	offsets []int64 // ascending
	batch   *segment.Batch
	found   map[int64]queentype.StoredMessage // the messages of batch at offsets
}

// messages visits the messages of seg, which has one batch, starting at the offset from. If from is in s.offsets, it
// visits only the message at that offset.
func (s *singles) messages(seg *segment.Segment, from int64, visit func(queentype.StoredMessage) bool) error {
	i, single := slices.BinarySearch(s.offsets, from)
	if !single || seg.Batches[0].Entry.Span == 1 {
		return seg.Messages(from, math.MaxInt, visit)
	}
	if batch := &seg.Batches[0]; batch != s.batch {
		s.batch, s.found = batch, map[int64]queentype.StoredMessage{}
		err := seg.Messages(from, math.MaxInt, func(m queentype.StoredMessage) bool {
			for ; i < len(s.offsets) && s.offsets[i] <= m.Offset; i++ {
				if s.offsets[i] == m.Offset {
					s.found[m.Offset] = m
				}
			}
			return i < len(s.offsets) && s.offsets[i] <= batch.Last()
		})
		if err != nil {
			return err
		}
	}
	if m, ok := s.found[from]; ok {
		visit(m)
	}
	return nil
}
