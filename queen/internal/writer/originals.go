package writer

import (
	"cmp"
	"context"
	"slices"

	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// checkOriginals corrects the message ids of the originals of native duplicates. Kafka's response has
// no such ids.
func (w *Writer) checkOriginals(ctx context.Context, f *flush, r *store.SegmentResult) error {
	if r.Status == store.SegmentHeld {
		return nil
	}
	var dups []*store.Dup
	for i := range r.Dups {
		if f.natives[r.Dups[i].Index] != nil {
			dups = append(dups, &r.Dups[i])
		}
	}
	for i := range r.Withheld {
		dups = append(dups, &r.Withheld[i])
	}
	return w.readOriginalIDs(ctx, f.p.ID, dups, r.Compacted)
}

// readOriginalIDs reads the message id of each original that a mirror has copied, because log_txns lacks
// it. With compacted, it also clears the id of each original that compaction has removed.
func (w *Writer) readOriginalIDs(ctx context.Context, partition int64, dups []*store.Dup, compacted bool) error {
	dups = slices.DeleteFunc(dups, func(d *store.Dup) bool { return d.IDHi == 0 && d.IDLo == 0 || d.IDHi != 0 && !compacted })
	for _, d := range dups {
		rows, err := w.db.ScanRows(ctx, cmp.Or(d.Partition, partition), d.Offset, 1, 1)
		if err != nil {
			return err
		}
		var id queentype.IDBase
		if len(rows) > 0 && rows[0].Base <= d.Offset {
			id, err = segment.IDAt(rows[0], d.Offset)
			if err != nil {
				w.log.Error("the original of a duplicate cannot be read", "error", err)
			}
		}
		d.IDHi, d.IDLo = id.Hi, id.Lo
	}
	return nil
}

// settleDuplicate reports a message as a duplicate of an original.
func (it *pushItem) settleDuplicate(d *store.Dup) {
	it.out.Partition = cmp.Or(d.PartitionName, it.out.Partition)
	it.settle(queentype.Duplicate, queentype.IDBase{Hi: d.IDHi, Lo: d.IDLo}.ID(0), d.Offset, nil)
}
