package queen

import (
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
