package kafkatxn

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// EndTxn commits or aborts a transaction. A retry of a request that succeeded succeeds again.
func (svc *TxnCoordinator) EndTxn(ctx context.Context, r queentype.TxnEnd) (queentype.TxnEnded, error) {
	if err := queentype.ValidateTransactionalID(r.TxnProducer.TransactionalID); err != nil {
		return queentype.TxnEnded{}, err
	}
	out, err := svc.end(ctx, r)
	if r.Commit && (errors.Is(err, queentype.ErrUnknownTransactionalID) || errors.Is(err, queentype.ErrProducerIDMapping)) {
		return svc.commitOfSource(ctx, r, err)
	}
	return out, err
}

// commitOfSource responds to a repeated commit as the source of a mirror would, or else with unknown.
// A restored Flink job commits the transactions in its checkpoint again, and fails on an unknown id.
func (svc *TxnCoordinator) commitOfSource(ctx context.Context, r queentype.TxnEnd, unknown error) (queentype.TxnEnded, error) {
	source, err := svc.db.MirrorTransaction(ctx, r.TransactionalID, r.Producer.ID)
	// Version 2 bumps the epoch at a commit. Its request with the new epoch is for a later transaction.
	bumps := source.CommittedEpoch - int32(r.Producer.Epoch)
	repeated := bumps == 1 || bumps == 0 && !r.V2
	switch {
	case errors.Is(err, store.ErrNotFound):
		return queentype.TxnEnded{}, unknown
	case err != nil:
		return queentype.TxnEnded{}, dbcall.Wrap("find transaction", err)
	case source.CommittedEpoch < 0 || !repeated:
		return queentype.TxnEnded{}, dbcall.TxnError(store.TxnFenced, txnRef(r.TxnProducer))
	}
	return queentype.TxnEnded{Producer: queentype.ProducerID{ID: source.ProducerID, Epoch: int16(source.CommittedEpoch)}}, nil
}

func (svc *TxnCoordinator) end(ctx context.Context, r queentype.TxnEnd) (queentype.TxnEnded, error) {
	row, err := svc.find(ctx, r.TransactionalID)
	if err != nil {
		return queentype.TxnEnded{}, err
	}
	out := queentype.TxnEnded{Serial: row.Serial}
	t, err := onEnd(row, r)
	if err == nil {
		out.Producer, err = svc.apply(ctx, row, t)
	}
	return out, err
}

// AbortTxn aborts a producer's whole transaction as a timeout would. It returns
// ErrInvalidTxnState unless the producer has an open transaction that includes the partition.
func (svc *TxnCoordinator) AbortTxn(ctx context.Context, producer queentype.ProducerID, ref queentype.PartitionRef) error {
	p, err := svc.cfg.Catalog.Partition(ctx, ref)
	if err != nil {
		return err
	}
	row, err := svc.db.OpenTxnOf(ctx, producer.ID)
	switch {
	case err != nil && !errors.Is(err, store.ErrNotFound):
		return dbcall.Wrap("find transaction", err)
	case !slices.ContainsFunc(row.Partitions, func(t store.TxnPartition) bool { return t.Partition == p.ID }):
		return fmt.Errorf("%w: producer %d has no open transaction in this partition", queentype.ErrInvalidTxnState, producer.ID)
	case row.Producer != store.ProducerEpoch(producer):
		return dbcall.TxnError(store.TxnFenced, txnRef(queentype.TxnProducer{TransactionalID: row.ID, Producer: producer}))
	}
	_, err = svc.apply(ctx, row, forcedAbort(row, aborted))
	return err
}
