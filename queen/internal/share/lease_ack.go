package share

import (
	"context"
	"slices"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/store"
)

// Limits of an ack that shares its commit.
const (
	combinedAcksMax        = 1000
	combinedResultBytesMax = 256 << 10
)

// FastAck is an ack that takes the fast path, in a commit that it shares with other acks and pops.
type FastAck struct {
	store.RangeAck
	more   []store.RangeAck // the ranges after the first; see ScatteredAck
	Sent   bool             // the ack was part of a SQL call, and the fields below are set
	Result *store.Acked     // if Result and Err are both nil, the ack was skipped and needs the general path
	Err    error
}

// ScatteredAck converts an ack that only completes messages to a FastAck, even if their offsets are not consecutive.
// Such acks are usual in a group that keeps order by key. It returns nil for any other ack or group, for a large ack,
// and if the partition is not in memory.
func (svc *RecordLocks) ScatteredAck(ack *store.CursorAck) *FastAck {
	completes := !slices.ContainsFunc(ack.Outcomes, func(o store.Outcome) bool { return o != store.Completed })
	if !completes || ack.Receipts != nil || ack.Results != nil || !store.IsUnorderedLease(ack.Lease) || len(ack.Offsets) == 0 || len(ack.Offsets) > combinedAcksMax {
		return nil
	}
	p := svc.enterCached(store.ShareKey{Partition: ack.Partition, Group: ack.Group})
	if p == nil {
		return nil
	}
	defer svc.leave(p)
	if _, s := p.view(); !s.KeyOrder {
		return nil
	}
	var runs []store.RangeAck
	for _, o := range slices.Sorted(slices.Values(ack.Offsets)) {
		if n := len(runs) - 1; n >= 0 && o <= runs[n].Last+1 {
			runs[n].Last = o
		} else {
			runs = append(runs, store.RangeAck{Group: ack.Group, Partition: ack.Partition, Lease: ack.Lease, First: o, Last: o})
		}
	}
	return &FastAck{RangeAck: runs[0], more: runs[1:]}
}

// AckFast sends an unordered group's ack on the fast path. It does nothing if the group has not
// recently popped the partition on this broker.
func (svc *RecordLocks) AckFast(ctx context.Context, ack *FastAck) {
	svc.runIfCached(ctx, ack.Partition, ack.Group, &operation{fastAck: ack})
}

// AckLease applies an unordered group's acks in one commit with those of other workers, so that
// they do not each hold a connection while waiting for the same row. It does nothing, and done is
// false, if the ack is large or the group has not recently popped the partition on this broker.
func (svc *RecordLocks) AckLease(ctx context.Context, ack *store.CursorAck) (result store.Acked, done bool, err error) {
	op := &operation{leaseAck: ack}
	done = len(ack.Offsets) <= combinedAcksMax && ack.ResultBytes() <= combinedResultBytesMax && svc.runIfCached(ctx, ack.Partition, ack.Group, op)
	return op.leaseAcked, done, op.ackErr
}

// runIfCached runs op if the partition is in memory for the unordered group.
func (svc *RecordLocks) runIfCached(ctx context.Context, partition int64, group string, op *operation) bool {
	p := svc.enterCached(store.ShareKey{Partition: partition, Group: group})
	if p == nil {
		return false
	}
	defer svc.leave(p)
	svc.run(ctx, p, op)
	return true
}

// commitLeaseAcks serves the operations that have a leaseAck, in a commit of their own.
func (svc *RecordLocks) commitLeaseAcks(ctx context.Context, ops []*operation) {
	var acking []*operation
	var acks []store.CursorAck
	for _, op := range ops {
		if op.leaseAck != nil {
			acking, acks = append(acking, op), append(acks, *op.leaseAck)
		}
	}
	if acks == nil {
		return
	}
	call := uuid.Must(uuid.NewV7())
	var results []store.Acked
	err := svc.cfg.Retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		results, err = svc.db.Ack(ctx, call, acks)
		return err
	})
	if err != nil && len(acking) > 1 && dbcall.SharedError(err) == nil {
		for i := range acking {
			svc.commitLeaseAcks(ctx, acking[i:i+1])
		}
		return
	}
	for i, op := range acking {
		op.ackErr = err
		if err == nil {
			op.leaseAcked = results[i]
		}
	}
}
