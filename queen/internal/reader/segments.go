package reader

import (
	"cmp"
	"context"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// SegmentRead asks for whole segments from an offset on, of about MaxBytes.
type SegmentRead struct {
	Partition *catalog.Partition
	Offset    int64
	MaxBytes  int

	// The result. The caller may keep the segments. Err is queentype.ErrLoading for a slow object.
	Segments []*segment.Segment
	Err      error
}

// Segments serves reads of about maxBytes in all, without waiting for a write. With committed, their segments
// have passed through a segment.Filter.
func (rd *Reader) Segments(ctx context.Context, reads []SegmentRead, maxBytes int, committed bool) {
	items := make([]readState, len(reads))
	for i, r := range reads {
		items[i] = readState{p: r.Partition, committed: committed, item: queentype.ReadItem{
			Partition: r.Partition.Ref(), Offset: r.Offset, MaxBytes: r.MaxBytes, CurrentEpoch: -1, LastFetchedEpoch: -1,
		}}
	}
	held, err := rd.read(ctx, items, request{ReadRequest: queentype.ReadRequest{MaxBytes: maxBytes}, sizeFactor: 1, once: true})
	if err != nil {
		for i := range reads {
			reads[i].Err = err
		}
		return
	}
	held.Release()
	for i := range items {
		s := &items[i]
		if committed {
			filter := segment.NewFilter(s.result.LastStable, s.result.Aborted)
			for n, seg := range s.segs {
				s.segs[n] = filter.Apply(seg)
			}
		}
		reads[i].Segments, reads[i].Err = s.segs, cmp.Or(s.result.Err, s.loading)
	}
}

// Observe records watermarks that another service has read. If the log has grown it wakes the
// readers.
func (rd *Reader) Observe(p *catalog.Partition, m store.Mark) {
	rd.syncEpoch()
	before := p.Watermarks()
	p.Observe(m.Incarnation, m.LogStart, m.NextOffset, m.Txn)
	if !before.Known || m.NextOffset > before.Next {
		rd.Announce(p)
		rd.waiters.Wake(p.ID)
	}
}
