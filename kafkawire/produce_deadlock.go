package kafkawire

import "queenmq/kafkawire/internal/errcode"

// deadlockCode returns a code after which the producer can abort and start again. No older code than
// TRANSACTION_ABORTABLE suits all clients. After INVALID_RECORD, librdkafka keeps its epoch and skips the
// batch's sequence numbers, so its next transaction fails too. Java retries UNKNOWN_PRODUCER_ID.
func (c *conn) deadlockCode(canAbort bool) int16 {
	switch {
	case canAbort:
		return errcode.TransactionAbortable
	case c.deadlockAtCommit():
		return errcode.UnknownProducerID
	default:
		return errcode.InvalidRecord
	}
}

// deadlockAtCommit reports whether the client must learn of a lost deadlock only from EndTxn. librdkafka purges its
// queue once, when a transaction fails. If a retriable error from another broker arrives later, it queues that batch
// again, never sends it, and waits for it until it times out. At its commit, it has no batch in flight.
//
// A client without a name must learn of it earlier, because KafkaJS cannot abort after a failed commit.
func (c *conn) deadlockAtCommit() bool { return c.library() == unknownLibrary }
