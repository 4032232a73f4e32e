package delivery

import (
	"context"
	"slices"

	"github.com/google/uuid"
)

// resolveOutsideBatch uses the stored id index to resolve the ids that are not in an ordered group's leased batch.
//
// An ack with a lease id may name only a message of that lease which has since been removed from the log. An ack
// without a lease id may also name a message that was never delivered, so that the group skips it. That is refused if
// an earlier message has the same id, because the ack may be a retry that was meant for the earlier message.
func (svc *Service) resolveOutsideBatch(ctx context.Context, k ackKey, ids [][]byte, offsets []int64, missing []int) error {
	span, err := svc.spanOf(ctx, k)
	if err != nil {
		return err
	}
	if k.lease != uuid.Nil && span.Lease == uuid.Nil {
		for _, n := range missing {
			offsets[n] = underLostLease
		}
		return nil
	}
	if err := svc.lookUpIDs(ctx, k.partition, span.Next, ids, offsets, missing); err != nil {
		return err
	}
	last := span.End
	if k.lease == uuid.Nil {
		last = span.Delivered
	}
	beyond := slices.DeleteFunc(slices.Clone(missing), func(n int) bool { return offsets[n] <= last })
	// first gets the lowest offset of each undelivered id. Only the message at that offset may be skipped.
	first := slices.Repeat([]int64{unknownID}, len(offsets))
	if k.lease == uuid.Nil && len(beyond) > 0 {
		if err := svc.lookUpIDs(ctx, k.partition, 0, ids, first, beyond); err != nil {
			return err
		}
	}
	for _, n := range beyond {
		if first[n] != offsets[n] {
			offsets[n] = unknownID
		}
	}
	return svc.dropHidden(ctx, k.partition, offsets, missing)
}
