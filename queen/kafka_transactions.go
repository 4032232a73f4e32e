package queen

import (
	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// The package that defines each type documents its fields and methods.
type (
	TxnProducer = queentype.TxnProducer
	TxnEnd      = queentype.TxnEnd
	TxnEnded    = queentype.TxnEnded
	TxnInfo     = queentype.TxnInfo

	// TxnState is the state of a transactional id, under Kafka's name.
	TxnState = store.TxnState
	// AbortedTxn is the offset range of an aborted transaction in one partition.
	AbortedTxn = store.AbortedTxn
)

// The states of a transactional id.
const (
	TxnEmpty          = store.TxnEmpty
	TxnOngoing        = store.TxnOngoing
	TxnCompleteCommit = store.TxnCompleteCommit
	TxnCompleteAbort  = store.TxnCompleteAbort
)

// The errors of Kafka transactions. They are listed in TxnErrors, and not in Errors.
var (
	ErrUnknownTransactionalID = model.ErrUnknownTransactionalID
	ErrProducerIDMapping      = model.ErrProducerIDMapping
	ErrInvalidTxnState        = model.ErrInvalidTxnState
	ErrInvalidTxnTimeout      = model.ErrInvalidTxnTimeout
	ErrTxnChanged             = model.ErrTxnChanged
	ErrNotAttempted           = model.ErrNotAttempted
	ErrUnstableOffset         = model.ErrUnstableOffset
	TxnErrors                 = model.TxnErrors
)

// The errors of a write whose id is in another open Kafka transaction. Nothing was stored.
var (
	// ErrIDHeld is an ErrUnavailable. Retry until that transaction has ended.
	ErrIDHeld = model.ErrIDHeld
	// ErrIDDeadlock is an ErrInvalidRecord. That transaction also waits for the writer's, which must abort.
	ErrIDDeadlock = model.ErrIDDeadlock
)
