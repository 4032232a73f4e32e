package segment

import (
	"math"
	"slices"
	"sort"

	"queenmq/queen/queentype"
	"queenmq/store"
)

// IDsAt returns the message id of a row's record at each of the ascending offsets, or zero if it has
// none there. It does not need the object store: for a row in an object, a batch that covers the offset is enough.
// After an error, the ids that it has not reached are zero.
func IDsAt(row store.SegmentRow, offsets []int64) ([]queentype.IDBase, error) {
	ids := make([]queentype.IDBase, len(offsets))
	h, err := DecodeHeader(row.Header)
	if err != nil {
		return ids, err
	}
	holds := func(start, end int64) {
		for i, _ := slices.BinarySearch(offsets, start); i < len(offsets) && offsets[i] < end; i++ {
			ids[i] = h.idAt(offsets[i] - row.Base)
		}
	}
	if row.InObject() || !h.Transactional && int64(row.Records) == row.End-row.Base+1 { // the latter has lost no record
		end := row.Base
		for _, e := range h.Entries {
			start := end + int64(e.Gap)
			end = start + int64(e.Span)
			holds(start, end)
		}
		return ids, nil
	}
	s, err := LoadRow(row)
	if err != nil {
		return ids, err
	}
	return ids, s.Messages(max(offsets[0], row.Base), math.MaxInt, func(m queentype.StoredMessage) bool {
		holds(m.Offset, m.Offset+1)
		return m.Offset < offsets[len(offsets)-1]
	})
}

// idAt returns the message id at a distance from the segment's base offset.
func (h *Header) idAt(distance int64) queentype.IDBase {
	next := sort.Search(len(h.Runs), func(i int) bool { return int64(h.Runs[i].First) > distance })
	if next == 0 {
		return queentype.IDBase{}
	}
	run := h.Runs[next-1]
	return queentype.IDBase{Hi: run.Base.Hi, Lo: run.Base.Lo + distance - int64(run.First)}
}
