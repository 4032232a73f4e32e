package kafkatxn

import (
	"context"
	"math"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/queen/internal/segment"
	"queenmq/store"
)

// apply stores a transition and returns the current producer. It returns ErrTxnChanged if
// row is out of date.
func (svc *Service) apply(ctx context.Context, row store.TxnRow, t transition) (model.ProducerID, error) {
	if t == (transition{}) {
		return model.ProducerID(row.Producer), svc.cfg.Retrier.AwaitStandby(ctx)
	}
	next := t.next(row)
	marker := segment.NewMarker(model.ProducerID(next.Producer), t.state == store.TxnCompleteCommit, time.Now())
	if next.Producer.Epoch == math.MaxInt16 { // the last epoch is reserved for markers
		fresh, err := svc.cfg.Writer.NewProducer(ctx)
		if err != nil {
			return model.ProducerID{}, err
		}
		next.Producer = store.ProducerEpoch(fresh)
	}

	e := &ending{TxnEnd: store.TxnEnd{Call: uuid.Must(uuid.NewV7()), Was: row, Next: next, Marker: marker}}
	if err := svc.store(ctx, e); err != nil {
		return model.ProducerID{}, dbcall.Wrap("end transaction", err)
	}
	if !e.applied {
		return model.ProducerID{}, model.ErrTxnChanged
	}
	if row.State == store.TxnOngoing {
		svc.metrics.ended.WithLabelValues(string(t.outcome)).Inc()
	}
	return model.ProducerID(next.Producer), nil
}
