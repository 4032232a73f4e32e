package kafkatxn

import (
	"context"
	"errors"
	"fmt"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
)

// initAttemptsMax limits how often Init starts over because the old producer is still active.
const initAttemptsMax = 10

// InitTxnProducer gives a transactional id to a producer. It aborts an open transaction and fences
// earlier producers. p.Producer.ID is -1, unless a running producer asks for a new epoch.
func (svc *TxnCoordinator) InitTxnProducer(ctx context.Context, p queentype.TxnProducer, timeout time.Duration) (queentype.ProducerID, error) {
	if err := queentype.ValidateTransactionalID(p.TransactionalID); err != nil {
		return queentype.ProducerID{}, err
	}
	if timeout < time.Millisecond || timeout > svc.cfg.TimeoutMax {
		return queentype.ProducerID{}, fmt.Errorf("%w: transaction.timeout.ms is %d, must be 1 to %d",
			queentype.ErrInvalidTxnTimeout, timeout.Milliseconds(), svc.cfg.TimeoutMax.Milliseconds())
	}
	for attempt := 1; ; attempt++ {
		producer, err := svc.initOnce(ctx, p, timeout)
		if !errors.Is(err, queentype.ErrTxnChanged) || attempt == initAttemptsMax {
			return producer, err
		}
	}
}

func (svc *TxnCoordinator) initOnce(ctx context.Context, p queentype.TxnProducer, timeout time.Duration) (queentype.ProducerID, error) {
	row, err := svc.find(ctx, p.TransactionalID)
	if errors.Is(err, queentype.ErrUnknownTransactionalID) {
		return svc.create(ctx, p.TransactionalID, timeout)
	}
	if err != nil {
		return queentype.ProducerID{}, err
	}
	t, err := onInit(row, p, timeout)
	if err != nil {
		return queentype.ProducerID{}, err
	}
	row.Partitions = nil // take no barriers: a busy old producer would always get there first
	return svc.apply(ctx, row, t)
}

func (svc *TxnCoordinator) create(ctx context.Context, id string, timeout time.Duration) (queentype.ProducerID, error) {
	producer, err := svc.cfg.Writer.NewProducer(ctx)
	if err != nil {
		return producer, err
	}
	var created bool
	err = svc.cfg.Retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		created, err = svc.db.CreateTxnID(ctx, id, producer.ID, timeout)
		return err
	})
	if err == nil && !created {
		return queentype.ProducerID{}, queentype.ErrTxnChanged
	}
	return producer, dbcall.Wrap("create transactional id", err)
}
