package queentype

// Transaction is a set of pushes, acks, key-value operations and timer operations that
// commit atomically.
type Transaction struct {
	Operations []Operation
	KV         []KVOp
	Timers     []TimerOp
}

// Operation is a push of messages, or an ack.
type Operation struct {
	Push []Message
	Ack  *Ack
}

// Rollback is the reason a transaction was rolled back.
type Rollback string

// Rollback reasons. The first that applies is reported, in this order.
const (
	RollbackBadRequest     Rollback = "bad_request"
	RollbackTooLarge       Rollback = "payload_too_large"
	RollbackQueueNotFound  Rollback = "queue_not_found"
	RollbackDuplicate      Rollback = "duplicate"
	RollbackAckRejected    Rollback = "ack_rejected"
	RollbackKVPrecondition Rollback = "kv_precondition"
)

// Transacted is the result of a transaction.
type Transacted struct {
	// Reason is empty after a commit. After a rollback, Err describes the cause and Failed is
	// the index of the first failing element (among acks, any failing ack), or -1. Indexes
	// count messages and acks in request order, then key-value operations, then timers.
	Reason Rollback
	Failed int
	Err    error
	// Pushed has one result per message, in order. An id repeated within the transaction is a
	// Duplicate of its first occurrence. After RollbackDuplicate, the results of the
	// duplicates identify their originals.
	Pushed []Pushed
	// Lost is the required key-value operation that did not apply.
	Lost   *KVResult
	KV     []KVResult
	Timers []TimerResult
}

// Limits of one transaction.
const (
	TransactionPushesMax     = 10_000
	TransactionAcksMax       = 10_000
	TransactionPartitionsMax = 256      // pushed to
	TransactionBytesMax      = 16 << 20 // pushed messages, measured as record batches
)
