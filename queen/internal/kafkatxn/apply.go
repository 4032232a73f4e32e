package kafkatxn

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// apply stores a transition and returns the current producer. It returns ErrTxnChanged if
// row is out of date.
func (svc *TxnCoordinator) apply(ctx context.Context, row store.TxnRow, t transition) (queentype.ProducerID, error) {
	if t == (transition{}) {
		return queentype.ProducerID(row.Producer), svc.cfg.Retrier.AwaitStandby(ctx)
	}
	next := t.next(row)
	marker := segment.NewMarker(queentype.ProducerID(next.Producer), t.state == store.TxnCompleteCommit, time.Now())
	if next.Producer.Epoch == math.MaxInt16 { // the last epoch is reserved for markers
		fresh, err := svc.cfg.Writer.NewProducer(ctx)
		if err != nil {
			return queentype.ProducerID{}, err
		}
		next.Producer = store.ProducerEpoch(fresh)
	}

	e := &ending{TxnEnd: store.TxnEnd{Call: uuid.Must(uuid.NewV7()), Was: row, Next: next, Marker: marker}}
	if err := svc.store(ctx, e); err != nil {
		if lostDeadlock(err) {
			return queentype.ProducerID{}, queentype.ErrIDDeadlock
		}
		return queentype.ProducerID{}, dbcall.Wrap("end transaction", err)
	}
	if !e.applied {
		return queentype.ProducerID{}, queentype.ErrTxnChanged
	}
	if row.State == store.TxnOngoing {
		svc.metrics.ended.WithLabelValues(string(t.outcome)).Inc()
	}
	return queentype.ProducerID(next.Producer), nil
}

// lostDeadlock reports whether the trigger delete_transaction_waits has refused a commit. The store replaces
// all other errors of that code with ErrGroupType.
func lostDeadlock(err error) bool {
	var refusal interface{ SQLState() string }
	return errors.As(err, &refusal) && refusal.SQLState() == "QG001"
}
