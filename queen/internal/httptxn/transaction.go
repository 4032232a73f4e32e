package httptxn

import (
	"context"
	"fmt"

	"github.com/google/uuid"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/kv"
	"queenmq/queen/internal/timer"
	"queenmq/queen/internal/writer"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// transactionAttempts limits the attempts when cached metadata turns out to be stale.
const transactionAttempts = 5

// RollbackNone is the Reason of a transaction that committed.
const RollbackNone queentype.Rollback = ""

// Transact runs tx in one SQL call. A push whose id is already stored rolls everything
// back, so a transaction that sets its own ids is safe to retry within the dedup window. A
// rollback is a result, not an error. An error is one of Errors and means that nothing was
// done or that the outcome is unknown.
func (svc *Transactor) Transact(ctx context.Context, tx queentype.Transaction) (queentype.Transacted, error) {
	ctx = svc.retrier.Health.WithTerm(ctx)
	t := &transaction{svc: svc, id: uuid.Must(uuid.NewV7())}
	if out := t.validate(tx); out != nil {
		return *out, nil
	}
	ctx, cancel := context.WithDeadline(ctx, svc.retrier.Deadline(ctx).Add(svc.cfg.CallTimeout))
	defer cancel()
	if err := kv.Admit(ctx, svc.cfg.Storage, t.kv); err != nil {
		return queentype.Transacted{}, err
	}
	if out, err := t.checkTimers(ctx); out != nil || err != nil {
		return orZero(out), err
	}
	if out, err := t.resolveAcks(ctx); out != nil || err != nil {
		return orZero(out), err
	}
	var wait timer.LockWait
	for attempts := transactionAttempts; attempts > 0; {
		t.locked = nil
		out, err := t.attempt(ctx)
		if out != nil || err != nil {
			return orZero(out), err
		}
		if t.locked == nil {
			attempts--
		} else if err := wait.Pause(ctx, t.locked); err != nil {
			return queentype.Transacted{}, timer.Uncertain(err, t.again)
		}
	}
	return queentype.Transacted{}, fmt.Errorf("%w: the transaction's queues changed during every attempt; retry", queentype.ErrUnavailable)
}

func orZero(t *queentype.Transacted) queentype.Transacted {
	if t == nil {
		return queentype.Transacted{}
	}
	return *t
}

// transaction is the state of one call of Transact.
type transaction struct {
	svc      *Transactor
	id       uuid.UUID       // the same for all attempts, so that SQL recognizes a retry
	again    bool            // an earlier attempt may still be running
	gone     map[string]bool // the queues that were found deleted, or without one of their partitions
	msgs     []queentype.Message
	routes   []writer.Route // of msgs, in the current attempt
	msgAt    []int          // element index of each message; see Transacted.Failed
	acks     []queentype.Ack
	ackAt    []int // element index of each ack
	kvAt     int   // element index of the first key-value operation
	ops      []queentype.KVOp
	kv       []store.KVOp
	kvSpans  [][2]int
	timerOps []queentype.TimerOp
	timers   []store.TimerOp
	forecast timer.Forecast
	locked   error // the last attempt must wait for the transaction that holds a timer or an id

	cursors []store.CursorAck
	ackOf   [][]int // per cursor, its acks
	// unresolved is the error of an ack for an unknown id. The SQL call still runs, because
	// the retry of a committed transaction must report its duplicates first.
	unresolved   error
	unresolvedAt int
}

// rollback counts a rollback and returns its result.
func (t *transaction) rollback(r queentype.Rollback, at int, err error) *queentype.Transacted {
	t.svc.metrics.rollbacks.WithLabelValues(string(r)).Inc()
	return &queentype.Transacted{Reason: r, Failed: at, Err: err}
}

// attempt runs the transaction with cached metadata. It returns nil, nil if the metadata
// was stale and has been refreshed, or if it sets locked.
func (t *transaction) attempt(ctx context.Context) (*queentype.Transacted, error) {
	svc := t.svc
	out := make([]queentype.Pushed, len(t.msgs))
	targets, leader, rollback, err := t.targets(ctx, out)
	if rollback != nil || err != nil {
		return rollback, err
	}
	var known []*catalog.Partition
	size := 0
	for _, target := range targets {
		if !target.fresh {
			known = append(known, target.p)
		}
		size += target.staged.Size()
	}
	unreserve, err := svc.writer.Reserve(ctx, size)
	if err != nil {
		return nil, err
	}
	defer unreserve()
	release, err := svc.writer.AcquireBarriers(ctx, known)
	if err != nil {
		return nil, err
	}
	defer release()

	call, err := t.call(ctx, targets)
	if err != nil {
		return nil, err
	}
	var got store.Transacted
	err = svc.retrier.UntilAvailable(ctx, "transaction", func(ctx context.Context, again bool) (err error) {
		t.again = t.again || again
		got, err = svc.db.Transact(ctx, t.id, t.again, call)
		return err
	})
	if err != nil {
		return nil, err
	}
	if got.Status == store.TransactionCommitted {
		t.reportStored(ctx, targets, got.Segments)
		return t.committed(out, leader, got), nil
	}
	return t.refused(ctx, targets, out, got)
}

// call builds the arguments of the SQL call. The caller holds the write barriers.
func (t *transaction) call(ctx context.Context, targets []*txTarget) (*store.Transaction, error) {
	call := &store.Transaction{KV: t.kv, Timers: t.timers, Acks: t.cursors}
	for i, target := range targets {
		seg, err := target.staged.Encode(ctx)
		if err != nil {
			return nil, err
		}
		call.Segments = append(call.Segments, seg)
		if target.fresh {
			call.New = append(call.New, store.NewPartition{Segment: i, Queue: target.queue, Name: target.p.Name})
		}
	}
	return call, nil
}
