package queentype

import (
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
