package writer

import (
	"context"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/store"
)

// Under transaction version 2, the writer adds a partition to the transaction before it appends
// there. A failed call is not retried: the append then reports PartNotAdded, and the batch is
// flushed again after another addition.

// txnAddition adds the partitions of some batches to their transaction.
type txnAddition struct {
	store.TxnAddition
	entries []*entry
	status  store.TxnStatus // empty until a call has decided it
}

// txnAdditions has one element per transaction.
type txnAdditions map[store.TxnRef]*txnAddition

func (all txnAdditions) include(p *catalog.Partition, e *entry) {
	a := all[e.txnRef()]
	if a == nil {
		a = &txnAddition{TxnAddition: store.TxnAddition{TxnRef: e.txnRef()}}
		all[a.TxnRef] = a
	}
	a.Partitions, a.entries = append(a.Partitions, p.ID), append(a.entries, e)
}

// addFirstBatches adds the partitions of a request with one call, before its batches are enqueued
// and hold up other writers. Each transaction has a new epoch, so its first batch in a partition
// has sequence 0, and the writer need not remember transactions.
func (w *Writer) addFirstBatches(ctx context.Context, g *entryGroup) {
	additions := txnAdditions{}
	for i, e := range g.entries {
		if e.txn != nil && e.txn.v2 && e.info.BaseSequence == 0 {
			additions.include(g.partitions[i], e)
		}
	}
	w.addToTransactions(ctx, additions)
}

// addRefusedBatches adds the partitions in which an append has reported PartNotAdded. It runs
// inside the flush to keep batches in order.
func (w *Writer) addRefusedBatches(ctx context.Context, flushes []*flush) {
	additions := txnAdditions{}
	for _, f := range flushes {
		for _, e := range f.seg.entries {
			if e.txn != nil && e.txn.refusals > 0 && !e.done() {
				additions.include(f.p, e)
			}
		}
	}
	w.addToTransactions(ctx, additions)
}

// addToTransactions stores additions, and fails the batches of those that are refused.
func (w *Writer) addToTransactions(ctx context.Context, additions txnAdditions) {
	if len(additions) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, w.cfg.Retrier.CallTimeout)
	defer cancel()
	for ref, a := range additions {
		var err error
		w.additions.Do(ctx, a)
		if a.status == "" {
			a.status, err = w.db.AddToTxnBeforeAppend(ctx, ref, a.Partitions)
		}
		if err != nil {
			w.log.Debug("cannot add partitions to a transaction", "error", err)
		} else if a.status != store.TxnOK {
			for _, e := range a.entries {
				w.failEntry(e, dbcall.TxnError(a.status, ref))
			}
		}
	}
}

// addShared is the call of Writer.additions.
func (w *Writer) addShared(ctx context.Context, additions []*txnAddition) {
	rows := make([]store.TxnAddition, len(additions))
	for i, a := range additions {
		rows[i] = a.TxnAddition
	}
	if statuses, err := w.db.AddToTxnsBeforeAppend(ctx, rows); err == nil {
		for i, a := range additions {
			a.status = statuses[i]
		}
	}
}
