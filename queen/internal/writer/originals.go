package writer

import (
	"cmp"
	"context"
	"slices"

	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

const (
	// A read returns at most one row for each original within originalsNearby offsets, and stops at originalsReadMax bytes.
	originalsNearby  = 256
	originalsReadMax = 256 << 10
)

type logPosition struct{ partition, offset int64 }

// originalIDs holds the message ids that a flush has read from the log. It outlasts an attempt, so that
// a flush ends even if its reads together take longer than the call timeout.
type originalIDs map[logPosition]queentype.IDBase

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
	return w.readOriginalIDs(ctx, f, dups, r.Compacted)
}

// readOriginalIDs reads the message id of each original that a mirror has copied, because log_txns lacks
// it. With compacted, it also clears the id of each original that compaction has removed. After an error, the
// ids that it has not read are cleared.
func (w *Writer) readOriginalIDs(ctx context.Context, f *flush, dups []*store.Dup, compacted bool) (err error) {
	dups = slices.DeleteFunc(slices.Clone(dups), func(d *store.Dup) bool { return d.IDHi == 0 && d.IDLo == 0 || d.IDHi != 0 && !compacted })
	if len(dups) == 0 {
		return nil
	}
	if f.originals == nil {
		f.originals = originalIDs{}
	}
	positionOf := func(d *store.Dup) logPosition { return logPosition{cmp.Or(d.Partition, f.p.ID), d.Offset} }
	unread := map[int64][]int64{} // offsets by partition
	for _, d := range dups {
		at := positionOf(d)
		if _, read := f.originals[at]; !read {
			unread[at.partition] = append(unread[at.partition], at.offset)
		}
	}
	for partition, offsets := range unread {
		slices.Sort(offsets)
		if err = w.readIDs(ctx, f.originals, partition, slices.Compact(offsets)); err != nil {
			break
		}
	}
	for _, d := range dups {
		id := f.originals[positionOf(d)]
		d.IDHi, d.IDLo = id.Hi, id.Lo
	}
	return err
}

// readIDs adds the ids at distinct, ascending offsets. Nearby offsets share a read.
func (w *Writer) readIDs(ctx context.Context, into originalIDs, partition int64, offsets []int64) error {
	for len(offsets) > 0 {
		nearby, _ := slices.BinarySearch(offsets, offsets[0]+originalsNearby)
		rows, err := w.db.ScanRows(ctx, partition, offsets[0], originalsReadMax, nearby)
		if err != nil || len(rows) == 0 {
			return err
		}
		for _, row := range rows {
			n, _ := slices.BinarySearch(offsets, row.End+1)
			if n == 0 {
				continue
			}
			ids, err := segment.IDsAt(row, offsets[:n])
			if err != nil {
				w.log.Error("the original of a duplicate cannot be read", "error", err)
			}
			for i, id := range ids {
				into[logPosition{partition, offsets[i]}] = id
			}
			offsets = offsets[n:]
		}
	}
	return nil
}

// settleDuplicate reports a message as a duplicate of an original.
func (it *pushItem) settleDuplicate(d *store.Dup) {
	it.out.Partition = cmp.Or(d.PartitionName, it.out.Partition)
	it.settle(queentype.Duplicate, queentype.IDBase{Hi: d.IDHi, Lo: d.IDLo}.ID(0), d.Offset, nil)
}
