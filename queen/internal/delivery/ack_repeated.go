package delivery

import (
	"context"
	"errors"
	"slices"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// acceptRepeated makes completing a message idempotent for unordered groups. It clears the error of a refused ack with
// the status completed, if the ack's lease received the message and the message is already completed. A transaction
// must not do this, because its pushes would be stored twice.
func (svc *Leases) acceptRepeated(ctx context.Context, acks []queentype.Ack, out []queentype.Acked) {
	var refused map[ackKey][]int
	for i := range acks {
		a, err := &acks[i], out[i].Err
		if err == nil || a.Status != queentype.AckCompleted || !store.IsUnorderedLease(a.LeaseID) || errors.Is(err, queentype.ErrJobCanceled) ||
			!errors.Is(err, queentype.ErrLeaseLost) && !errors.Is(err, queentype.ErrUnresolvable) {
			continue
		}
		if refused == nil {
			refused = map[ackKey][]int{}
		}
		group, _ := queentype.StoredHTTPGroup(a.Group) // an ack with an invalid name was skipped above
		k := ackKey{group, a.PartitionID, a.LeaseID}
		refused[k] = append(refused[k], i)
	}
	for k, index := range refused {
		completed, err := svc.completedAmong(ctx, k, acks, index)
		if err != nil {
			completed = index // their outcome is not known, so the client must retry
		}
		for _, i := range completed {
			out[i].Err = err
		}
	}
}

// completedAmong returns the elements of index whose messages are completed.
func (svc *Leases) completedAmong(ctx context.Context, k ackKey, acks []queentype.Ack, index []int) (completed []int, err error) {
	done, err := svc.db.CompletedOffsets(ctx, k.group, k.partition, k.lease)
	if len(done) == 0 {
		return nil, dbcall.Wrap("ack", err)
	}
	batch, _ := svc.leases.get(leaseKey{k.lease, k.partition})
	ids, offsets := make([][]byte, len(index)), make([]int64, len(index))
	var missing []int
	for n, i := range index {
		var found bool
		ids[n] = acks[i].TransactionID
		offsets[n], found = batch.offsets[string(ids[n])]
		if !found {
			missing = append(missing, n)
		}
	}
	if missing != nil {
		if err := svc.lookUpIDs(ctx, k.partition, done[0], ids, offsets, missing); err != nil {
			return nil, dbcall.Wrap("resolve ids", err)
		}
	}
	for n, i := range index {
		if _, found := slices.BinarySearch(done, offsets[n]); found {
			completed = append(completed, i)
		}
	}
	if completed == nil {
		return nil, nil
	}
	return completed, svc.retrier.AwaitStandby(ctx) // the first ack may not be replicated yet
}
