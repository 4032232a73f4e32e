package share

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/store"
)

// apply runs writes of one group until their outcomes are known, and gives their operations the results.
// If there are several, all must have a plan.
func (svc *Service) apply(ctx context.Context, writes []*write) {
	if len(writes) == 0 {
		return
	}
	requested, fast := time.Now(), writes[0].plan != nil
	err := svc.cfg.Retrier.UntilKnown(ctx, func(ctx context.Context) error {
		if fast {
			fast = false
			if err := writes[0].p.group.commit(ctx, writes); err != nil {
				return err
			}
		}
		return svc.applyGeneral(ctx, writes)
	})
	for _, w := range writes {
		if w.applied || w.unknown || !w.optional {
			svc.settle(ctx, w, requested, err)
		}
	}
}

// applyGeneral makes the general call for each write that needs it. That also retries one from the fast path.
func (svc *Service) applyGeneral(ctx context.Context, writes []*write) error {
	for _, w := range writes {
		if w.applied || w.optional && !w.unknown {
			continue
		}
		result, err := svc.db.ApplyShare(ctx, w.id, &w.call)
		w.unknown = w.unknown || errors.Is(err, store.ErrOutcomeUnknown)
		if err != nil {
			return err
		}
		svc.metrics.commits.Inc()
		w.p.recordGeneralCall()
		w.applied, w.result, w.unfinishedBefore = true, result, result.State.Unfinished
		for _, a := range w.call.Done {
			w.unfinishedBefore += a.Last - a.First + 1
		}
	}
	return nil
}

// settle ends a write, which has failed with err unless it was applied. It stores the dead letters that it has caused.
func (svc *Service) settle(ctx context.Context, w *write, requested time.Time, err error) {
	p, result := w.p, &w.result
	for i := range w.call.Wants {
		if w.unknown && (!w.applied || len(result.Grants[i]) == 0) { // a retry omits expired grants
			svc.Undos.Add(p.Group, svc.undoCall(attemptOf(w.id, &w.call, i)))
		}
	}
	if !w.applied {
		svc.Invalidate(p.ShareKey)
		w.fail(dbcall.Wrap("acquire or acknowledge records", err))
		return
	}
	svc.metrics.count(&w.call, result)
	log, _ := p.view()
	svc.cfg.OnConsume(log)
	svc.observe(p, result.State, requested)
	if result.Rejected {
		err := svc.sweep(ctx, p.ShareKey)
		if err == nil && result.State.KeyOrder { // the next records of their keys are available now
			err = svc.refresh(ctx, time.Time{}, p)
		}
		if err != nil {
			svc.cfg.Log.Debug("storing rejected records failed; the sweep will retry", "error", err)
		}
	}
	w.succeed(requested)
	if _, s := p.view(); s.KeyOrder && p.kind == store.GroupUnordered && (w.call.Done != nil || result.Rejected) && len(s.Available) > 0 {
		svc.cfg.OnReleased(p.Group, log)
	}
	refused := result.Limited || result.State.Paused // waking would only repeat the call
	if !refused && (len(result.State.Available) > 0 || len(result.State.Retries) > 0) || result.State.Unfinished < w.before.Unfinished {
		svc.cfg.Waiters.Wake(releaseSignal(p.Partition))
	}
}

func (w *write) fail(err error) {
	for _, op := range w.ops {
		op.sent = true
		if op.fastAck != nil {
			op.fastAck.Sent, op.fastAck.Err = true, dbcall.SharedError(err)
		}
		if op.ack != nil {
			op.ackErr = err
		}
		if op.ack != nil || op.want != nil {
			op.err = err
		}
	}
}

func (w *write) succeed(requested time.Time) {
	acked, done := w.result.Acked, w.result.Done
	for _, op := range w.ops {
		op.sent = true
		if op.fastAck != nil {
			op.fastAck.Sent = true
			runs := 1 + len(op.fastAck.more)
			if !slices.Contains(done[:runs], false) {
				op.fastAck.Result = &store.Acked{Unordered: true, Next: -1, Live: w.unfinishedBefore < store.AckedMax}
			}
			done = done[runs:]
		}
		if op.ack != nil {
			if !acked[0] {
				op.ackErr = fmt.Errorf("%w; it has expired, or the record was already acknowledged", model.ErrRecordState)
			}
			acked = acked[1:]
		}
	}
	for i, grants := range w.result.Grants {
		op := w.wanting[i]
		op.limited = w.result.Limited
		if len(grants) > 0 {
			op.granted = w.offer.collect(grants, w.result.Expiries[i])
			op.origin, op.requested = attemptOf(w.id, &w.call, i), requested
		}
	}
}
