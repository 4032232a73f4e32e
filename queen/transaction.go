package queen

import (
	"context"

	"queenmq/queen/internal/httptxn"
)

// Transaction is a set of pushes, acks, key-value operations and timer operations that
// commit atomically.
//
//	type Transaction struct {
//		Operations []Operation
//		KV         []KVOp
//		Timers     []TimerOp
//	}
type Transaction = httptxn.Transaction

// Operation is a push of messages, or an ack.
//
//	type Operation struct {
//		Push []Message
//		Ack  *Ack
//	}
type Operation = httptxn.Operation

// Rollback is the reason a transaction was rolled back.
type Rollback = httptxn.Rollback

// Transacted is the result of a transaction.
//
//	type Transacted struct {
//		// Reason is empty after a commit. After a rollback, Err describes the cause and Failed is
//		// the index of the first failing element (among acks, any failing ack), or -1. Indexes
//		// count messages and acks in request order, then key-value operations, then timers.
//		Reason Rollback
//		Failed int
//		Err    error
//		// Pushed has one result per message, in order. An id repeated within the transaction is a
//		// Duplicate of its first occurrence. After RollbackDuplicate, the results of the
//		// duplicates identify their originals.
//		Pushed []Pushed
//		// Lost is the required key-value operation that did not apply.
//		Lost   *KVResult
//		KV     []KVResult
//		Timers []TimerResult
//	}
type Transacted = httptxn.Transacted

// The limits of a transaction, and the reasons for a rollback.
const (
	TransactionPushesMax     = httptxn.TransactionPushesMax
	TransactionAcksMax       = httptxn.TransactionAcksMax
	TransactionPartitionsMax = httptxn.TransactionPartitionsMax // partitions pushed to
	TransactionBytesMax      = httptxn.TransactionBytesMax      // pushed messages, measured as record batches
	RollbackBadRequest       = httptxn.RollbackBadRequest
	RollbackTooLarge         = httptxn.RollbackTooLarge
	RollbackQueueNotFound    = httptxn.RollbackQueueNotFound
	RollbackDuplicate        = httptxn.RollbackDuplicate
	RollbackAckRejected      = httptxn.RollbackAckRejected
	RollbackKVPrecondition   = httptxn.RollbackKVPrecondition
)

// Transact runs tx in one SQL call. A push whose id is already stored rolls everything
// back, so a transaction that sets its own ids is safe to retry within the dedup window. A
// rollback is a result, not an error. An error is one of Errors and means that nothing was
// done or that the outcome is unknown.
func (e *Engine) Transact(ctx context.Context, tx Transaction) (Transacted, error) {
	return e.transactions.Transact(ctx, tx)
}
