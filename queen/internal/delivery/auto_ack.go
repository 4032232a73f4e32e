package delivery

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// autoAck completes the batches of an AutoAck pop and the holes in them, and drops the batches
// whose lease was lost. Completing in a second call costs a round trip, but a caller that cancels
// during the claim loses no messages.
//
// An ack that is slow or has an unknown outcome may still commit. Its batches are therefore
// sent, before the client gives up. If it does not commit, they are delivered again.
func (svc *Service) autoAck(ctx context.Context, group string, lease uuid.UUID, got []queentype.Popped, holes map[int64][]int64) ([]queentype.Popped, error) {
	if len(got) == 0 {
		return nil, nil
	}
	acks := make([]store.CursorAck, len(got))
	for i, batch := range got {
		offsets := slices.Grow(holes[batch.PartitionID], len(batch.Messages))
		for n := range batch.Messages {
			offsets = append(offsets, batch.Messages[n].Offset)
		}
		acks[i] = completed(group, batch.PartitionID, lease, offsets)
	}
	var results []store.Acked
	done := make(chan error, 1)
	go func() { // ends by the write timeout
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
	var acked []queentype.Popped
	for i, v := range results {
		if v.Err == nil {
			acked = append(acked, got[i])
		}
	}
	if len(acked) < len(got) {
		svc.release(ctx, group, lease, acked)
	}
	return acked, dbcall.Wrap("complete on delivery", err)
}
