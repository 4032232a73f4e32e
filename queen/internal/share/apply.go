package share

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// apply commits writes of one group, retries until their outcomes are known, and stores the results in their
// operations. If there are several writes, each must have a plan for the fast path.
func (svc *RecordLocks) apply(ctx context.Context, writes []*write) {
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

// applyGeneral calls share_apply for each write that is not applied yet, except optional writes that certainly had no
// effect. It reuses the write's call id, so it is also the retry of a fast-path call whose response was lost.
func (svc *RecordLocks) applyGeneral(ctx context.Context, writes []*write) error {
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

// settle finishes a write. If the write was not applied, its operations fail with err. Otherwise settle caches the new
// state, stores rejected records as dead letters, gives the operations their results and wakes waiting requests.
func (svc *RecordLocks) settle(ctx context.Context, w *write, requested time.Time, err error) {
	p, result := w.p, &w.result
	for i := range w.call.Wants {
		// A call whose response was lost may have granted records that will not be sent. That is possible even if the
		// retry shows no grants, because a retry omits the grants that have expired.
		if w.unknown && (!w.applied || len(result.Grants[i]) == 0) {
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
	if !w.fast {
		p.group.rate.observe(&snapshot{result.State, requested, time.Now()})
	} else if len(w.call.Wants) > 0 && w.mayHaveReachedLimit() {
		p.markStale()
	}
	if result.Rejected {
		err := svc.sweep(ctx, p.ShareKey)
		// Storing the dead letters has freed their keys, so the next records with those keys are available now.
		if err == nil && result.State.KeyOrder {
			err = svc.refresh(ctx, time.Time{}, p)
		}
		if err != nil {
			svc.cfg.Log.Debug("storing rejected records failed; the sweep will retry", "error", err)
		}
	}
	w.succeed(requested)
	if w.unblocksPops() {
		svc.cfg.OnReleased(p.Group, log)
	}
	if w.unblocksFetches() {
		svc.cfg.Waiters.Wake(releaseSignal(p.Partition))
	}
}

// unblocksPops reports whether an applied write may have freed keys for which an HTTP group's messages were waiting.
func (w *write) unblocksPops() bool {
	_, s := w.p.view()
	popsByKey := s.KeyOrder && w.p.kind == store.GroupUnordered
	finishedRecords := w.call.Done != nil || w.result.Rejected
	return popsByKey && finishedRecords && len(s.Available) > 0
}

// unblocksFetches reports whether a waiting fetch may be able to acquire records after an applied write.
func (w *write) unblocksFetches() bool {
	after := &w.result.State
	switch {
	case after.Unfinished < w.before.Unfinished:
		// The write has freed locks.
		return true
	case w.result.Limited, after.Paused, after.Limits != store.LimitsReached{}:
		// A woken fetch would only be refused again.
		return false
	default:
		return len(after.Available) > 0 || len(after.Retries) > 0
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
	log, _ := w.p.view()
	locksMax := cmp.Or(log.Queue.Desc.Load().Options.MaxLeasedPerPartition, store.AckedMax)
	for _, op := range w.ops {
		op.sent = true
		if op.fastAck != nil {
			op.fastAck.Sent = true
			runs := 1 + len(op.fastAck.more)
			if !slices.Contains(done[:runs], false) {
				op.fastAck.Result = &store.Acked{Unordered: true, Next: -1, Live: w.unfinishedBefore < int64(locksMax)}
			}
			done = done[runs:]
		}
		if op.ack != nil {
			if !acked[0] {
				op.ackErr = fmt.Errorf("%w; it has expired, or the record was already acknowledged", queentype.ErrRecordState)
			}
			acked = acked[1:]
		}
	}
	for i, grants := range w.result.Grants {
		op := w.wanting[i]
		op.limited = w.result.Limited
		if len(grants) > 0 {
			op.granted = w.offer.collect(grants, w.result.Expiries[i])
			w.offer.advanceKeys(grants, requested)
			op.origin, op.requested = attemptOf(w.id, &w.call, i), requested
		}
	}
}
