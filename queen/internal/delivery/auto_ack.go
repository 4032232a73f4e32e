package delivery

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// offsetsOf returns, by partition, the offsets of the batches' messages and of their holes. A hole is a leased offset
// without a message.
func offsetsOf(got []queentype.Popped, holes map[int64][]int64) map[int64][]int64 {
	all := make(map[int64][]int64, len(got))
	for _, batch := range got {
		offsets := slices.Grow(holes[batch.PartitionID], len(batch.Messages))
		for n := range batch.Messages {
			offsets = append(offsets, batch.Messages[n].Offset)
		}
		all[batch.PartitionID] = offsets
	}
	return all
}

// KeepCompleted filters got down to the batches that were completed, and undoes the lease of the others. partitions is
// the result of Complete.
func (svc *Service) KeepCompleted(ctx context.Context, h *Handover, got []queentype.Popped, partitions []int64) []queentype.Popped {
	if len(partitions) < len(got) {
		svc.undos.Do(ctx, h.Group, svc.undoCall(h.Lease, partitions))
	}
	return slices.DeleteFunc(got, func(b queentype.Popped) bool { return !slices.Contains(partitions, b.PartitionID) })
}

// Complete acknowledges the batches of an AutoAck pop as completed. It returns their partitions, except where the lease
// was lost. Doing this apart from the claim costs a round trip, but a caller that cancels during the claim loses no
// messages.
//
// An ack that is slow or has an unknown outcome may still commit. Complete then returns all partitions, so that the
// batches are sent before the client gives up. If the ack does not commit, they are delivered again.
func (svc *Service) Complete(ctx context.Context, h *Handover) ([]int64, error) {
	got := slices.Sorted(maps.Keys(h.AutoAck))
	acks := make([]store.CursorAck, len(got))
	for i, partition := range got {
		acks[i] = completed(h.Group, partition, h.Lease, h.AutoAck[partition])
	}
	var results []store.Acked
	done := make(chan error, 1)
	go func() { // the write timeout limits how long this goroutine runs
		var err error
		results, err = svc.ackUntilKnown(ctx, acks)
		done <- err
	}()
	var err error
	select {
	case err = <-done:
	case <-time.After(svc.cfg.CallTimeout / 4):
		return got, nil
	}
	if errors.Is(err, store.ErrOutcomeUnknown) {
		return got, nil
	}
	var acked []int64
	for i, v := range results {
		if v.Err == nil {
			acked = append(acked, got[i])
		}
	}
	return acked, dbcall.Wrap("complete on delivery", err)
}
