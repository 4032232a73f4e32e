package writer

import (
	"cmp"
	"context"
	"slices"
	"time"

	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

const (
	// A read returns at most one row for each original within originalsNearby offsets, and stops at originalsReadMax bytes.
	originalsNearby  = 256
	originalsReadMax = 256 << 10
)

// checkOriginals corrects the message ids of the originals of native duplicates. Kafka's response has
// no such ids.
func (w *Writer) checkOriginals(ctx context.Context, f *flush, r *store.SegmentResult) {
	if r.Status == store.SegmentHeld {
		return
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
	w.readOriginalIDs(ctx, f.p.ID, dups, r.Compacted)
}

// readOriginalIDs reads the message id of each original that a mirror has copied, because log_txns lacks
// it. With compacted, it also clears the id of each original that compaction has removed.
//
// The write's outcome is certain by now, so a failed read neither repeats nor fails it. The unread
// originals keep the id that log_txns has, if any.
func (w *Writer) readOriginalIDs(ctx context.Context, partition int64, dups []*store.Dup, compacted bool) {
	byPartition := map[int64][]*store.Dup{}
	for _, d := range dups {
		copied := d.IDHi == 0 && d.IDLo != 0
		if copied {
			d.IDLo = 0
		}
		if copied || compacted && d.IDHi != 0 {
			p := cmp.Or(d.Partition, partition)
			byPartition[p] = append(byPartition[p], d)
		}
	}
	if deadline, ok := ctx.Deadline(); ok && len(byPartition) > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2) // the rest of the bundle needs time too
		defer cancel()
	}
	for p, own := range byPartition {
		if err := w.readIDs(ctx, p, own); err != nil {
			w.log.Debug("cannot look up the original of a duplicate", "error", err)
			return
		}
	}
}

// readIDs sets the ids of originals in one partition to those in the log. Nearby originals share a read.
func (w *Writer) readIDs(ctx context.Context, partition int64, dups []*store.Dup) error {
	slices.SortFunc(dups, func(a, b *store.Dup) int { return cmp.Compare(a.Offset, b.Offset) })
	offsets := make([]int64, len(dups))
	for i, d := range dups {
		offsets[i] = d.Offset
	}
	setNext := func(ids []queentype.IDBase) {
		for i, id := range ids {
			dups[i].IDHi, dups[i].IDLo = id.Hi, id.Lo
		}
		dups, offsets = dups[len(ids):], offsets[len(ids):]
	}
	for len(offsets) > 0 {
		nearby, _ := slices.BinarySearch(offsets, offsets[0]+originalsNearby)
		rows, err := w.db.ScanRows(ctx, partition, offsets[0], originalsReadMax, nearby)
		if err != nil {
			return err
		}
		if len(rows) == 0 {
			setNext(make([]queentype.IDBase, len(offsets)))
		}
		for _, row := range rows {
			if n, _ := slices.BinarySearch(offsets, row.End+1); n > 0 {
				ids, err := segment.IDsAt(row, offsets[:n])
				if err != nil {
					w.log.Error("the original of a duplicate cannot be read", "error", err)
				}
				setNext(ids)
			}
		}
	}
	return nil
}

// settleDuplicate reports a message as a duplicate of an original.
func (it *pushItem) settleDuplicate(d *store.Dup) {
	it.out.Partition = cmp.Or(d.PartitionName, it.out.Partition)
	it.settle(queentype.Duplicate, queentype.IDBase{Hi: d.IDHi, Lo: d.IDLo}.ID(0), d.Offset, nil)
}
