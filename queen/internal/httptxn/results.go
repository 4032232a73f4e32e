package httptxn

import (
	"context"
	"errors"
	"fmt"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/kv"
	"queenmq/queen/internal/timer"
	"queenmq/queen/internal/writer"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// committed notifies the other services of a commit and builds its result.
func (t *transaction) committed(out []queentype.Pushed, leader []int, got store.Transacted) *queentype.Transacted {
	t.notifyLeasesEnded(got.Acks)
	t.svc.scheduler.NotifyScheduled(t.timerOps)
	for i, l := range leader {
		if l != i {
			out[i] = out[l]
			out[i].Status = queentype.Duplicate
			t.svc.writer.CountDuplicates(writer.LayerRequest, 1)
		}
	}
	done := &queentype.Transacted{Failed: -1, Pushed: out, Timers: timer.FromStore(t.timerOps, t.timers, got.Timers, t.forecast)}
	if len(t.ops) > 0 {
		done.KV = kv.FromStore(t.ops, t.kvSpans, got.KV).Results
	}
	t.svc.metrics.transactions.Inc()
	return done
}

// refused builds the result of a call that rolled back. Like attempt, it may return nil,
// nil.
func (t *transaction) refused(ctx context.Context, targets []*txTarget, out []queentype.Pushed, got store.Transacted) (*queentype.Transacted, error) {
	switch got.Status {
	case store.TransactionDuplicate:
		return t.duplicates(ctx, targets, out, got.Dups), nil
	case store.TransactionTimer:
		t.locked = timer.LockedError(&t.timerOps[got.At])
		return nil, nil
	case store.TransactionHeld:
		t.svc.writer.CountHeld(1)
		t.locked = queentype.ErrIDHeld
		return nil, nil
	case store.TransactionAck:
		return t.ackRefused(got.At, got.Err), nil
	case store.TransactionKV:
		a := kv.FromStore(t.ops, t.kvSpans, got.KV)
		lost := &a.Results[a.Lost]
		v := t.rollback(queentype.RollbackKVPrecondition, t.kvAt+a.Lost, fmt.Errorf("the required condition on %q in %q does not hold (%s)",
			t.ops[a.Lost].Key, t.ops[a.Lost].NS, lost.Reason))
		v.Lost = lost
		return v, nil
	default:
		return t.refreshMetadata(ctx, targets, got)
	}
}

// refreshMetadata reloads the metadata that SQL reported as stale.
func (t *transaction) refreshMetadata(ctx context.Context, targets []*txTarget, got store.Transacted) (*queentype.Transacted, error) {
	c := t.svc.catalog
	reload := func(q *catalog.Queue) error {
		if q.ID == 0 {
			return nil // a placeholder; the next attempt looks it up
		}
		if err := c.Reload(ctx, q); err != nil && !errors.Is(err, queentype.ErrUnknownQueue) && !errors.Is(err, queentype.ErrUnknownQueueID) {
			return err
		}
		return nil
	}
	switch got.Status {
	case store.TransactionWindow:
		// SQL names only the first stale queue, and the attempts are limited.
		done := map[*catalog.Queue]bool{}
		for _, target := range targets[got.At:] {
			if q := target.p.Queue; !done[q] {
				done[q] = true
				if err := reload(q); err != nil {
					return nil, err
				}
			}
		}
		return nil, nil
	case store.TransactionGone:
		target := targets[got.At]
		if t.gone[target.queue] {
			at := t.msgAt[target.first]
			return t.refuse(at, catalog.UnknownQueueError(queentype.QueueRef{Name: target.queue})), nil
		}
		if t.gone == nil {
			t.gone = map[string]bool{}
		}
		t.gone[target.queue] = true
		target.staged.PartitionDeleted()
		return nil, nil
	case store.TransactionStale:
		for _, target := range targets {
			if target.fresh {
				if err := reload(target.p.Queue); err != nil {
					return nil, err
				}
			}
		}
		return nil, nil
	default:
		panic(fmt.Sprintf("BUG: transaction status %q", got.Status))
	}
}

// reportStored reports the committed segments to the writer.
func (t *transaction) reportStored(ctx context.Context, targets []*txTarget, stored []store.StoredSegment) {
	for i, target := range targets {
		r := &stored[i]
		if target.fresh {
			p, err := t.svc.catalog.EnsurePartition(ctx, target.queue, target.p.Name)
			if err != nil || p.ID != r.Partition {
				target.p.ID = r.Partition // not in the catalog; the next request looks it up
			} else {
				target.staged.SetPartition(p)
			}
		}
		target.staged.Stored(&r.SegmentResult, queentype.IDBase{Hi: r.IDHi, Lo: r.IDLo})
	}
}

// duplicates returns the rollback for ids that are already stored.
func (t *transaction) duplicates(ctx context.Context, targets []*txTarget, out []queentype.Pushed, dups []store.SegmentDup) *queentype.Transacted {
	first := len(out)
	indexOf := make(map[*queentype.Message]int, len(t.msgs))
	for i := range t.routes {
		indexOf[t.routes[i].Message()] = i
	}
	byTarget := make([][]*store.Dup, len(targets))
	for _, d := range dups {
		byTarget[d.Segment] = append(byTarget[d.Segment], &d.Dup)
	}
	for i, own := range byTarget {
		for _, m := range targets[i].staged.Duplicates(ctx, own) {
			first = min(first, indexOf[m])
		}
	}
	t.svc.writer.CountDuplicates(writer.LayerStore, len(dups))
	m := t.routes[first].Message()
	v := t.rollback(queentype.RollbackDuplicate, t.msgAt[first], fmt.Errorf("transactionId %q is already stored in queue %q, partition %q, at offset %d",
		m.ID, m.Queue, out[first].Partition, out[first].Offset))
	v.Pushed = out
	return v
}
