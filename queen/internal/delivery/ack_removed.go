package delivery

import (
	"context"
	"slices"
)

// resolveRemoved resolves the missing ids of a lease whose messages were deleted before this broker read the batch.
// A message's entry in the id index usually outlives the message. Only an offset that the lease holds, and for
// which the log has no message, is accepted.
func (svc *Leases) resolveRemoved(ctx context.Context, k ackKey, batch *leasedBatch, ids [][]byte, offsets []int64, missing []int) error {
	ranges, err := svc.awaitedRanges(ctx, k)
	if err != nil {
		return err
	}
	removed := batch.absent(ranges)
	if len(removed) == 0 {
		return nil
	}
	if err := svc.lookUpIDs(ctx, k.partition, removed[0], ids, offsets, missing); err != nil {
		return err
	}
	for _, n := range missing {
		if _, found := slices.BinarySearch(removed, offsets[n]); !found {
			offsets[n] = unknownID
		}
	}
	return nil
}

// absent returns the offsets in ascending ranges for which the batch has no message.
func (l *leasedBatch) absent(ranges [][2]int64) (offsets []int64) {
	present := make(map[int64]bool, len(l.offsets))
	for _, o := range l.offsets {
		present[o] = true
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
