package reader

import (
	"cmp"
	"context"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Segments returns whole segments from an offset on, of about maxBytes, without waiting. The
// caller may keep them. With committed, they have passed through a segment.Filter. It returns
// model.ErrLoading for a slow object.
func (rd *Reader) Segments(ctx context.Context, p *catalog.Partition, offset int64, maxBytes int, committed bool) ([]*segment.Segment, error) {
	items := []readState{{p: p, committed: committed, item: queentype.ReadItem{
		Partition: p.Ref(), Offset: offset, MaxBytes: maxBytes, CurrentEpoch: -1, LastFetchedEpoch: -1,
	}}}
	held, err := rd.read(ctx, items, request{ReadRequest: queentype.ReadRequest{MaxBytes: maxBytes}, sizeFactor: 1, once: true})
	if err != nil {
		return nil, err
	}
	held.Release()
	s := &items[0]
	if committed {
		filter := segment.NewFilter(s.result.LastStable, s.result.Aborted)
		for i, seg := range s.segs {
			s.segs[i] = filter.Apply(seg)
		}
	}
	return s.segs, cmp.Or(s.result.Err, s.loading)
}

// Observe records watermarks that another service has read. If the log has grown it wakes the
// readers, because the poll will no longer see a change.
func (rd *Reader) Observe(p *catalog.Partition, m store.Mark) {
	rd.syncEpoch()
	before := p.Watermarks()
	p.Observe(m.Incarnation, m.LogStart, m.NextOffset, m.Txn)
	if !before.Known || m.NextOffset > before.Next {
		rd.waiters.Wake(p.ID)
		rd.onWrite(p)
	}
}
