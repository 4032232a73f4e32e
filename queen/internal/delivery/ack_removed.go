package delivery

import (
	"context"
	"slices"
)

// resolveRemoved resolves the missing ids of an unordered lease whose messages were trimmed or
// compacted away before this broker read the batch.
//
// A message's entry in the id index usually outlives the message. Without those entries, the trimmed messages cannot be
// told apart, and none of them can be delivered again. So if substitute is set, each unknown id resolves to any one of
// the lease's trimmed offsets. A transaction must not set substitute, because a repeated ack would then commit its
// pushes a second time.
func (svc *Service) resolveRemoved(ctx context.Context, k ackKey, batch *leasedBatch, ids [][]byte, offsets []int64, missing []int, substitute bool) error {
	ranges, err := svc.db.LeasedRanges(ctx, k.group, k.partition, k.lease)
	removed := batch.absent(ranges)
	if len(removed) == 0 {
		return err
	}
	if err := svc.lookUpIDs(ctx, k.partition, removed[0], ids, offsets, missing); err != nil {
		return err
	}
	// Search the earlier offsets too. An id that is found there belongs to a repeated ack, and must not be substituted.
	if unknown := slices.DeleteFunc(slices.Clone(missing), func(n int) bool { return offsets[n] != unknownID }); len(unknown) > 0 {
		if err := svc.lookUpIDs(ctx, k.partition, 0, ids, offsets, unknown); err != nil {
			return err
		}
	}
	marks, err := svc.db.Marks(ctx, []int64{k.partition})
	if err != nil {
		return err
	}
	trimmed := slices.DeleteFunc(slices.Clone(removed), func(o int64) bool { return o >= marks[0].LogStart || slices.Contains(offsets, o) })
	for _, n := range missing {
		if _, found := slices.BinarySearch(removed, offsets[n]); found {
			continue
		}
		if substitute && offsets[n] == unknownID && len(trimmed) > 0 {
			offsets[n], trimmed = trimmed[0], trimmed[1:]
		} else {
			offsets[n] = unknownID
		}
	}
	return nil
}

// absent returns the offsets in ascending ranges for which the batch has no message.
func (l *leasedBatch) absent(ranges [][2]int64) (offsets []int64) {
	present := make(map[int64]bool, len(l.offsets))
	for _, first := range l.offsets {
		present[first] = true
		for _, o := range l.copies[first] {
			present[o] = true
		}
	}
	for _, r := range ranges {
		for o := r[0]; o <= r[1]; o++ {
			if !present[o] {
				offsets = append(offsets, o)
			}
		}
	}
	return offsets
}
