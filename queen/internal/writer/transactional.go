package writer

import (
	"bytes"
	"fmt"

	"queenmq/dedup"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// entryTxn is the Kafka transaction of a batch.
type entryTxn struct {
	id       string
	v2       bool // the writer adds the partition to the transaction
	refusals int  // how often an append found the partition missing

	deadlockAtCommit bool // see AppendItem.DeadlockAtCommit
}

// addRetriesMax limits how often a batch is flushed again after PartNotAdded.
const addRetriesMax = 3

// newEntryTxn returns an item's transaction, or nil if it has none.
func newEntryTxn(it queentype.AppendItem) (txn *entryTxn, err error) {
	if it.TransactionalID != "" {
		txn = &entryTxn{id: it.TransactionalID, v2: it.TxnV2, deadlockAtCommit: it.DeadlockAtCommit}
		err = queentype.ValidateTransactionalID(txn.id)
	}
	return txn, err
}

// refused records a verdict, and reports whether to remove its cause and flush the batch again.
func (t *entryTxn) refused(v store.PartVerdict) (retry bool) {
	if v != store.PartNotAdded {
		return false
	}
	t.refusals++
	return t.v2 && t.refusals <= addRetriesMax
}

func (e *entry) txnRef() store.TxnRef {
	return store.TxnRef{ID: e.txn.id, Producer: store.ProducerEpoch{ID: e.info.ProducerID, Epoch: e.info.ProducerEpoch}}
}

// txnError translates a verdict about the batch's transaction.
func (e *entry) txnError(v store.PartVerdict) error {
	switch v {
	case store.PartInsideTxn:
		return fmt.Errorf("%w: producer %d sent a non-transactional batch while its transaction is open", queentype.ErrInvalidTxnState, e.info.ProducerID)
	case store.PartWrongProducer:
		return dbcall.TxnError(store.TxnWrongProducer, e.txnRef())
	case store.PartNotAdded:
		if e.txn.v2 {
			return fmt.Errorf("%w: the partition could not be added to the transaction; retry", queentype.ErrUnavailable)
		}
		return fmt.Errorf("%w: add the partition to the transaction of %q first", queentype.ErrInvalidTxnState, e.txn.id)
	default:
		panic(fmt.Sprintf("BUG: part verdict %d", v))
	}
}

// MarkerStored reports a committed transaction marker and wakes the partition's readers.
// inOrder means that the caller has held the write barrier since before the marker was
// written. Otherwise the caches treat it like another broker's write.
func (w *Writer) MarkerStored(p *catalog.Partition, m store.MarkerSegment, r *store.SegmentResult, inOrder bool) {
	p.Observe(r.Epoch, r.LogStart, r.Next, r.Txn)
	if inOrder {
		s, err := segment.Load(r.Base, r.End, r.Epoch, r.CreatedAt, m.Header, bytes.Clone(m.Data))
		if err != nil {
			panic("BUG: a marker does not load: " + err.Error())
		}
		w.logCache.Add(p.ID, r.Epoch, s)
		w.dedupCache.Committed(dedup.Commit{
			Partition: p.ID, Epoch: r.Epoch, Base: r.Base, End: r.End, CreatedAt: r.CreatedAt,
			WindowSeconds: int32(p.Queue.Desc.Load().Options.DedupWindowSeconds),
		})
	}
	w.onWrite(p)
	w.waiters.Wake(p.ID)
}
