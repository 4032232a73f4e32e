package kafkatxn

import (
	"context"
	"slices"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// AddTxnPartitions adds all partitions to a transaction, or none, and begins it if necessary.
// It returns the serial for TxnEnd. If a partition cannot be resolved, errs has an error for
// each ref, which is ErrNotAttempted for the valid ones.
func (svc *TxnCoordinator) AddTxnPartitions(ctx context.Context, p queentype.TxnProducer, refs []queentype.PartitionRef) (serial int64, errs []error, err error) {
	ref, err := svc.current(ctx, p, false)
	if err != nil {
		return 0, nil, err
	}
	if len(refs) > store.TxnSizeMax {
		return 0, nil, dbcall.TxnError(store.TxnTooLarge, ref)
	}
	ids := make([]int64, len(refs))
	resolver := svc.cfg.Catalog.Resolver(len(refs), func(i int) queentype.QueueRef { return refs[i].Queue })
	for i := range refs {
		partition, err := resolver.Partition(ctx, refs[i])
		if err == nil {
			err = svc.cfg.Catalog.RequireWritable(ctx, partition.Queue) // an abort would append a marker
		}
		if err == nil {
			ids[i] = partition.ID
			continue
		}
		if errs == nil {
			errs = slices.Repeat([]error{queentype.ErrNotAttempted}, len(refs))
		}
		errs[i] = err
	}
	if errs != nil {
		return 0, errs, nil
	}
	serial, err = svc.add(ctx, ref, ids, "")
	return serial, nil, err
}

// AddTxnGroup lets the producer's transaction commit offsets of a group, and returns its serial.
func (svc *TxnCoordinator) AddTxnGroup(ctx context.Context, p queentype.TxnProducer, group string) (serial int64, err error) {
	ref, err := svc.current(ctx, p, false)
	if err != nil {
		return 0, err
	}
	group, err = queentype.StoredGroupName(group)
	if err != nil {
		return 0, err
	}
	return svc.add(ctx, ref, nil, group)
}

// CommitTxnOffsets is CommitOffsets for offsets that take effect if the transaction commits.
// With v2 it adds the group first. The caller checks group membership before and after.
func (svc *TxnCoordinator) CommitTxnOffsets(ctx context.Context, p queentype.TxnProducer, group string, fence store.Fence, cs []queentype.Cursor, v2 bool) ([]queentype.Cursor, error) {
	ref, err := svc.current(ctx, p, v2)
	if err != nil {
		return nil, err
	}
	return svc.cfg.Offsets.CommitInTxn(ctx, ref, group, fence, cs)
}

// current identifies the transaction that a request belongs to.
func (svc *TxnCoordinator) current(ctx context.Context, p queentype.TxnProducer, v2 bool) (ref store.TxnRef, err error) {
	ref = txnRef(p)
	if err := queentype.ValidateTransactionalID(p.TransactionalID); err != nil || v2 {
		return ref, err
	}
	ref.Serial, err = svc.db.TxnSerial(ctx, ref.ID)
	return ref, dbcall.Wrap("find transaction", err)
}

func (svc *TxnCoordinator) add(ctx context.Context, ref store.TxnRef, partitions []int64, group string) (serial int64, err error) {
	var status store.TxnStatus
	if err := svc.cfg.Retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		status, err = svc.db.AddToTxn(ctx, ref, partitions, group)
		return err
	}); err != nil {
		return 0, dbcall.Wrap("add to transaction", err)
	}
	if status != store.TxnOK {
		return 0, dbcall.TxnError(status, ref)
	}
	return ref.Serial, nil
}
