package queentype

import (
	"errors"
	"fmt"
	"time"

	"queenmq/store"
)

// TxnProducer is the sender of a transactional request.
type TxnProducer struct {
	TransactionalID string
	Producer        ProducerID
}

// TxnEnd asks to commit or abort a transaction.
type TxnEnd struct {
	TxnProducer
	Commit bool
	V2     bool // transaction version 2: bump the epoch
	// Serial is the last serial that the client's connection saw for this id, or 0. Without
	// V2, a later transaction is not ended and the error is ErrTxnChanged.
	Serial int64
}

// TxnEnded is the result of a TxnEnd.
type TxnEnded struct {
	Producer ProducerID // for the next transaction
	Serial   int64      // also set with ErrTxnChanged, for the client's retry
}

// TxnInfo describes a transactional id and its latest transaction.
type TxnInfo struct {
	TxnProducer
	State      store.TxnState
	Timeout    time.Duration
	StartedAt  time.Time      // zero if the producer has begun no transaction
	Age        time.Duration  // since StartedAt, by the database's clock
	Partitions []PartitionRef // of the open transaction, by name and number; not set in lists
}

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
