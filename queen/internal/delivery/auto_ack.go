package delivery

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/share"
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

// KeepCompleted filters got down to the batches that were completed, and undoes the lease of the others. partitions and
// ackErr are the results of Complete.
//
// If the ack failed after a last permitted delivery was counted, all batches are kept and the ack is retried in the
// background. An undo might come only after another broker has dead-lettered a message that was never sent.
func (svc *Leases) KeepCompleted(ctx context.Context, h *Handover, got []queentype.Popped, partitions []int64, ackErr error) ([]queentype.Popped, error) {
	if ackErr != nil && h.counted && share.MaySend(ctx, true) {
		svc.undos.Add(h.Group, svc.ackCall(h.acks()))
		return got, nil
	}
	if len(partitions) < len(got) {
		svc.undos.Do(ctx, h.Group, svc.undoCall(h.Lease, partitions))
	}
	return slices.DeleteFunc(got, func(b queentype.Popped) bool { return !slices.Contains(partitions, b.PartitionID) }), ackErr
}

// ackCall returns an idempotent call that makes one attempt to store acks.
func (svc *Leases) ackCall(acks []store.CursorAck) func(context.Context) error {
	call := uuid.Must(uuid.NewV7())
	return func(ctx context.Context) error {
		results, err := svc.db.Ack(ctx, call, acks)
		for i := range results {
			svc.returned(acks[i].Group, acks[i].Partition)
		}
		return dbcall.Wrap("retry the ack of an autoAck pop", err)
	}
}

// acks returns the acks that complete an AutoAck pop, in the order of their partitions.
func (h *Handover) acks() (acks []store.CursorAck) {
	for _, partition := range slices.Sorted(maps.Keys(h.AutoAck)) {
		acks = append(acks, completed(h.Group, partition, h.Lease, h.AutoAck[partition]))
	}
	return acks
}

// Complete acknowledges the batches of an AutoAck pop as completed. It returns their partitions, except where the lease
// was lost. Doing this apart from the claim costs a round trip, but a caller that cancels during the claim loses no
// messages.
//
// An ack that is slow or has an unknown outcome may still commit. Complete then returns all partitions, so that the
// batches are sent before the client gives up. If the ack does not commit, they are delivered again.
func (svc *Leases) Complete(ctx context.Context, h *Handover) ([]int64, error) {
	got, acks := slices.Sorted(maps.Keys(h.AutoAck)), h.acks()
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
