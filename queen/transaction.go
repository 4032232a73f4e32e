package queen

import (
	"context"

	"queenmq/queen/internal/httptxn"
	"queenmq/queen/queentype"
)

// Package [queentype] documents the fields and methods of these types.
type (
	Transaction = queentype.Transaction
	Operation   = queentype.Operation
	Rollback    = queentype.Rollback
	Transacted  = queentype.Transacted
)

// The limits of a transaction, and the reasons for a rollback.
const (
	TransactionPushesMax     = httptxn.TransactionPushesMax
	TransactionAcksMax       = httptxn.TransactionAcksMax
	TransactionPartitionsMax = httptxn.TransactionPartitionsMax // partitions pushed to
	TransactionBytesMax      = httptxn.TransactionBytesMax      // pushed messages, measured as record batches
	RollbackBadRequest       = queentype.RollbackBadRequest
	RollbackTooLarge         = queentype.RollbackTooLarge
	RollbackQueueNotFound    = queentype.RollbackQueueNotFound
	RollbackDuplicate        = queentype.RollbackDuplicate
	RollbackAckRejected      = queentype.RollbackAckRejected
	RollbackKVPrecondition   = queentype.RollbackKVPrecondition
)

// Transact runs tx in one SQL call. A push whose id is already stored rolls everything
// back, so a transaction that sets its own ids is safe to retry within the dedup window. A
// rollback is a result, not an error. An error is one of Errors and means that nothing was
// done or that the outcome is unknown.
func (e *Engine) Transact(ctx context.Context, tx Transaction) (Transacted, error) {
	return e.transactions.Transact(e.health.WithTerm(ctx), tx)
}
