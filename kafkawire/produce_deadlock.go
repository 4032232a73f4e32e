package kafkawire

import (
	"errors"
	"time"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/wait"
	"queenmq/queen"
)

// deadlockCode returns a code after which the producer can abort and start again. No older code than
// TRANSACTION_ABORTABLE suits all clients. After INVALID_RECORD, librdkafka keeps its epoch and skips the
// batch's sequence numbers, so its next transaction fails too. Java retries UNKNOWN_PRODUCER_ID.
func (p *pendingProduce) deadlockCode() int16 {
	switch {
	case p.canAbort:
		return errcode.TransactionAbortable
	case p.c.librdkafka.Load():
		return errcode.UnknownProducerID
	default:
		return errcode.InvalidRecord
	}
}

// deadlockPause delays a connection's first report of a deadlock to librdkafka. The engine has recorded
// the loser by then, so other brokers send it no further retriable error for a held id. Those that they
// have just sent must arrive first.
const deadlockPause = 50 * time.Millisecond

// inheritDeadlock returns the outcome to report for a batch. Once librdkafka has been told of a deadlock,
// the rest of its transaction gets that error on this connection. It would queue a batch with a retriable
// error but never send it, and could not abort until that batch timed out. Its next transaction has a
// new epoch.
func (p *pendingProduce) inheritDeadlock(err error) error {
	switch {
	case p.producer == "" || !p.c.librdkafka.Load():
	case p.c.deadlocked == p.producer:
		return queen.ErrIDDeadlock
	case errors.Is(err, queen.ErrIDDeadlock):
		p.c.deadlocked = p.producer
		wait.Sleep(p.ctx, deadlockPause)
	}
	return err
}

// producerEpoch is a producer id and epoch as they are encoded in a batch, or empty.
type producerEpoch string

// producerEpochOf reads the fields that follow a batch's attributes, last offset delta and timestamps.
func producerEpochOf(batch []byte) producerEpoch {
	const start = 8 + 4 + 4 + 1 + 4 + 2 + 4 + 8 + 8
	const end = start + 8 + 2
	if len(batch) < end {
		return ""
	}
	return producerEpoch(batch[start:end])
}
