package delivery

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"

	"queenmq/dedup"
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
		offsets[n], found = batch.offsets[dedup.Of(ids[n])]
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

// resolveCanceled resolves the acks of jobs that were canceled while they were leased. The lease no longer holds those
// jobs, but SQL must still see their acks. missing lists the unresolved indexes of offsets, and the result lists the
// indexes that remain unresolved.
func (svc *Leases) resolveCanceled(ctx context.Context, k ackKey, acks []queentype.Ack, index []int, offsets []int64, missing []int) ([]int, error) {
	if len(missing) == 0 {
		return missing, nil
	}
	canceled, err := svc.db.CanceledJobs(ctx, k.lease)
	return slices.DeleteFunc(missing, func(n int) bool {
		at := slices.IndexFunc(canceled, func(c store.CanceledJob) bool {
			return c.Partition == k.partition && bytes.Equal(c.ID, acks[index[n]].TransactionID)
		})
		if at >= 0 {
			offsets[n] = canceled[at].Offset
		}
		return at >= 0
	}), dbcall.Wrap("resolve ids", err)
}

// endedResults returns the result of each ack that had no effect, because its job had left the lease. The ack succeeds if an
// SQL transaction has completed the job. Otherwise the job was canceled.
func (svc *Leases) endedResults(ctx context.Context, c *CursorAcks, offsets []int64) map[int64]error {
	if len(offsets) == 0 {
		return nil
	}
	completed, err := svc.db.ReceiptsAmong(ctx, store.ShareKey{Partition: c.Partition, Group: c.Group}, offsets)
	results := make(map[int64]error, len(offsets))
	for _, o := range offsets {
		results[o] = cmp.Or(dbcall.Wrap("ack", err), queentype.ErrJobCanceled)
	}
	for _, o := range completed {
		results[o] = nil
	}
	return results
}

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
