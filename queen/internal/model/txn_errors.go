package model

import (
	"errors"
	"fmt"
)

// The errors of Kafka transactions. The HTTP API never returns them.
var (
	// ErrUnknownTransactionalID: the transactional id was never initialized or has expired.
	ErrUnknownTransactionalID = errors.New("unknown transactional id")
	// ErrProducerIDMapping: the producer id does not belong to the transactional id.
	ErrProducerIDMapping = errors.New("producer id does not match the transactional id")
	// ErrInvalidTxnState: the transaction's state does not allow the request.
	ErrInvalidTxnState = errors.New("invalid transaction state")
	// ErrInvalidTxnTimeout: the transaction timeout is not positive or above the maximum.
	ErrInvalidTxnTimeout = errors.New("invalid transaction timeout")
	// ErrTxnChanged: another request changed the transaction. Nothing was written. Retry.
	ErrTxnChanged = errors.New("the transaction changed concurrently; retry")
	// ErrNotAttempted: another item of an all-or-nothing request failed.
	ErrNotAttempted = errors.New("not attempted, because another partition failed")
	// ErrUnstableOffset: an open transaction holds an offset for the partition. Retry.
	ErrUnstableOffset = errors.New("an offset is pending in a transaction; retry")
)

// TxnErrors lists every error above.
var TxnErrors = []error{
	ErrUnknownTransactionalID, ErrProducerIDMapping, ErrInvalidTxnState, ErrInvalidTxnTimeout, ErrTxnChanged, ErrNotAttempted, ErrUnstableOffset,
}

// The errors of a write whose id is in another open Kafka transaction. Nothing was stored.
var (
	// ErrIDHeld: retry until that transaction has ended.
	ErrIDHeld error = idHeldError{}
	// ErrIDDeadlock: that transaction also waits for the writer's, which is younger and must abort.
	ErrIDDeadlock = fmt.Errorf("%w: this transaction and an older one wait for each other's ids; abort it and send its records again", ErrInvalidRecord)
)

// idHeldError is an ErrUnavailable without that error's text, because the database is healthy.
type idHeldError struct{}

func (idHeldError) Error() string {
	return "an open Kafka transaction has written the same id, and may still commit or abort; retry. queen find shows where it is"
}

func (idHeldError) Unwrap() error { return ErrUnavailable }

// transactionalIDBytesMax keeps an id within a PostgreSQL index entry.
const transactionalIDBytesMax = 1024

// ValidateTransactionalID checks the length of a transactional id, which may hold any bytes.
func ValidateTransactionalID(id string) error {
	if id == "" || len(id) > transactionalIDBytesMax {
		return fmt.Errorf("%w: transactional.id has %d bytes, must be 1 to %d", ErrInvalidRequest, len(id), transactionalIDBytesMax)
	}
	return nil
}
