package kafkawire

import (
	"context"
	"time"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen"
)

// TransactionEngine is implemented by an Engine that supports Kafka transactions. With any
// other Engine, the transaction requests are not advertised and transactional ids are
// rejected. The methods are documented on queen.Engine.
type TransactionEngine interface {
	FeatureLevel() int32
	InitTxnProducer(ctx context.Context, p queen.TxnProducer, timeout time.Duration) (queen.ProducerID, error)
	AddTxnPartitions(ctx context.Context, p queen.TxnProducer, refs []queen.PartitionRef) (serial int64, errs []error, err error)
	AddTxnGroup(ctx context.Context, p queen.TxnProducer, group string) (serial int64, err error)
	CommitTxnOffsets(ctx context.Context, p queen.TxnProducer, group string, fence queen.Fence, c []queen.Cursor, v2 bool) ([]queen.Cursor, error)
	FetchStableOffsets(ctx context.Context, group string, refs []queen.PartitionRef) ([]queen.Cursor, error)
	EndTxn(ctx context.Context, r queen.TxnEnd) (queen.TxnEnded, error)
	AbortTxn(ctx context.Context, producer queen.ProducerID, ref queen.PartitionRef) error
	DescribeTxn(ctx context.Context, transactionalID string) (queen.TxnInfo, error)
	ListTxns(ctx context.Context, f func(queen.TxnInfo) bool) error
}

// readCommitted is the isolation level of Fetch and ListOffsets that hides open transactions.
const readCommitted = 1

// checkTransactions returns queen.ErrTransactional if the engine does not support transactions.
func (s *Server) checkTransactions() error {
	if s.txns == nil {
		return queen.ErrTransactional
	}
	return nil
}

func txnProducer(transactionalID string, id int64, epoch int16) queen.TxnProducer {
	return queen.TxnProducer{TransactionalID: transactionalID, Producer: queen.ProducerID{ID: id, Epoch: epoch}}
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
