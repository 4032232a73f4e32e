package httptxn

import (
	"context"
	"errors"
	"fmt"

	"queenmq/queen/internal/kv"
	"queenmq/queen/internal/record"
	"queenmq/queen/internal/timer"
	"queenmq/queen/queentype"
)

// validate runs the checks that need no query, and numbers the elements.
func (t *transaction) validate(tx queentype.Transaction) *queentype.Transacted {
	bad := func(at int, format string, args ...any) *queentype.Transacted {
		return t.rollback(queentype.RollbackBadRequest, at, fmt.Errorf("%w: "+format, append([]any{queentype.ErrInvalidRequest}, args...)...))
	}
	at, size := 0, 0
	for i := range tx.Operations {
		o := &tx.Operations[i]
		if o.Ack != nil {
			if o.Ack.Receipt {
				return bad(at, "an ack in a transaction cannot have receipt; push the results from SQL, in the transaction that calls complete")
			}
			t.acks, t.ackAt = append(t.acks, *o.Ack), append(t.ackAt, at)
			at++
		}
		for k := range o.Push {
			m := &o.Push[k]
			t.msgs, t.msgAt = append(t.msgs, *m), append(t.msgAt, at)
			size += record.NativeSize(m)
			at++
		}
	}
	t.kvAt = at
	switch {
	case at == 0 && len(tx.KV) == 0 && len(tx.Timers) == 0:
		return bad(-1, "the transaction has no operations")
	case len(t.msgs) > queentype.TransactionPushesMax:
		return t.rollback(queentype.RollbackTooLarge, -1, fmt.Errorf("%w: %d messages, a transaction has at most %d", queentype.ErrTooLarge, len(t.msgs), queentype.TransactionPushesMax))
	case len(t.acks) > queentype.TransactionAcksMax:
		return bad(-1, "%d acks, a transaction has at most %d", len(t.acks), queentype.TransactionAcksMax)
	case size > queentype.TransactionBytesMax:
		return t.rollback(queentype.RollbackTooLarge, -1, fmt.Errorf("%w: %d bytes of messages, a transaction has at most %d", queentype.ErrTooLarge, size, queentype.TransactionBytesMax))
	}
	if _, err := kv.Validate(tx.KV); err != nil {
		return t.refuse(at, err)
	}
	var err error
	t.kv, t.kvSpans, err = kv.ToStore(tx.KV)
	if err != nil {
		return t.refuse(at, err)
	}
	t.ops = tx.KV
	t.timerOps = tx.Timers
	t.timers, err = timer.ToStore(tx.Timers)
	if err != nil {
		return t.refuse(at+len(tx.KV), err)
	}
	return nil
}

// checkTimers refuses timers that could not fire.
func (t *transaction) checkTimers(ctx context.Context) (*queentype.Transacted, error) {
	forecast, at, err := t.svc.scheduler.Check(ctx, t.timerOps, t.timers)
	if out := t.refuse(t.kvAt+len(t.ops)+at, err); out != nil {
		return out, nil
	}
	t.forecast = forecast
	return nil, err
}

// refuse converts a client error at an element to a rollback. It returns nil for other
// errors, such as an unavailable database.
func (t *transaction) refuse(at int, err error) *queentype.Transacted {
	switch {
	case errors.Is(err, queentype.ErrTooLarge):
		return t.rollback(queentype.RollbackTooLarge, at, err)
	case errors.Is(err, queentype.ErrUnknownQueue):
		return t.rollback(queentype.RollbackQueueNotFound, at, err)
	case errors.Is(err, queentype.ErrInvalidName), errors.Is(err, queentype.ErrInvalidRequest), errors.Is(err, queentype.ErrUnknownPartition), errors.Is(err, queentype.ErrInvalidGroup),
		errors.Is(err, queentype.ErrInvalidRecord):
		return t.rollback(queentype.RollbackBadRequest, at, err)
	}
	return nil
}
