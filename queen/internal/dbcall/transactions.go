package dbcall

import (
	"fmt"

	"queenmq/queen/queentype"
	"queenmq/store"
)

// TxnError translates the store's refusal of a transactional request. TxnOK becomes nil.
func TxnError(status store.TxnStatus, t store.TxnRef) error {
	switch status {
	case store.TxnOK:
		return nil
	case store.TxnUnknownID:
		return fmt.Errorf("%w: %q; initialize the producer again", queentype.ErrUnknownTransactionalID, t.ID)
	case store.TxnWrongProducer:
		return fmt.Errorf("%w: producer %d, id %q; initialize the producer again", queentype.ErrProducerIDMapping, t.Producer.ID, t.ID)
	case store.TxnFenced:
		return fmt.Errorf("%w: epoch %d of %q is not current; the transaction timed out or another producer took over", queentype.ErrProducerFenced, t.Producer.Epoch, t.ID)
	case store.TxnChanged:
		return queentype.ErrTxnChanged
	case store.TxnTooLarge:
		return fmt.Errorf("%w: a transaction may have %d partitions, as many offsets and %d groups", queentype.ErrInvalidRequest, store.TxnSizeMax, store.TxnSizeMax/10)
	case store.TxnGroupNotAdded:
		return fmt.Errorf("%w: add the group to the transaction of %q first", queentype.ErrInvalidTxnState, t.ID)
	case store.TxnNotCoordinator:
		return fmt.Errorf("%w: find the coordinator again", queentype.ErrNotCoordinator)
	default:
		panic("BUG: transaction status " + status)
	}
}
