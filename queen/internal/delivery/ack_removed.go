package delivery

import (
	"context"
	"slices"
)

// resolveRemoved resolves the missing ids of an unordered lease whose messages were trimmed or
// compacted away before this broker read the batch.
//
// The id index usually outlives a message. If it does not, nothing tells the trimmed messages
// apart and none can be delivered again, so with substitute each unknown id stands for one of them.
// A transaction must not substitute: a repeated ack would commit its pushes a second time.
func (svc *Service) resolveRemoved(ctx context.Context, k ackKey, batch *leasedBatch, ids [][]byte, offsets []int64, missing []int, substitute bool) error {
	ranges, err := svc.db.LeasedRanges(ctx, k.group, k.partition, k.lease)
	removed := batch.absent(ranges)
	if len(removed) == 0 {
		return err
	}
	if err := svc.lookUpIDs(ctx, k.partition, removed[0], ids, offsets, missing); err != nil {
		return err
	}
	// An id below the lease's remaining offsets is a repeated ack, not an unknown id.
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
