package kafkawire

import (
	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/queentype"
)

// readCommitted is the isolation level of Fetch and ListOffsets that hides open transactions.
const readCommitted = 1

func txnProducer(transactionalID string, id int64, epoch int16) queentype.TxnProducer {
	return queentype.TxnProducer{TransactionalID: transactionalID, Producer: queentype.ProducerID{ID: id, Epoch: epoch}}
}

// txnCode maps an error for a transaction request. A transient error becomes
// COORDINATOR_LOAD_IN_PROGRESS, which clients retry on the same connection. Once this broker
// has lost its lease, NOT_COORDINATOR lets them find a broker that can reach the database.
func (c *conn) txnCode(r *request, err error) int16 {
	code := offsetFetchCode(c.logUnexpected(r, err))
	if code == errcode.CoordinatorLoading && c.srv.engine.Coordinator("").InDoubt {
		return errcode.NotCoordinator
	}
	return code
}

// fencingCode is txnCode for a request that reports a wrong epoch as PRODUCER_FENCED from
// version since.
func (c *conn) fencingCode(r *request, err error, since int16) int16 {
	code := c.txnCode(r, err)
	if code == errcode.InvalidProducerEpoch && r.version >= since {
		return errcode.ProducerFenced
	}
	return code
}

// abortable turns the code for a write outside its transaction into TRANSACTION_ABORTABLE, if
// the client supports that (KIP-890). The producer can then abort and continue.
func abortable(code int16, supported bool) int16 {
	if code == errcode.InvalidTxnState && supported {
		return errcode.TransactionAbortable
	}
	return code
}

// lastTxn is the latest transaction that a connection has seen. Before version 5, EndTxn
// does not identify its transaction. Without this record, an EndTxn delayed on an abandoned
// connection could end the producer's next transaction.
type lastTxn struct{ producerID, serial int64 }

func (l *lastTxn) remember(producerID, serial int64) {
	if serial != 0 {
		*l = lastTxn{producerID, serial}
	}
}

// serialOf returns the remembered serial of a producer, or 0.
func (l *lastTxn) serialOf(producerID int64) int64 {
	if l.producerID != producerID {
		return 0
	}
	return l.serial
}
