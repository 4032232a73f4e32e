package timer

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/queen/internal/segment"
	"queenmq/queen/internal/writer"
	"queenmq/store"
)

// Every broker polls, so a timer scheduled on another broker is noticed within
// pollInterval.
const (
	pollInterval     = 500 * time.Millisecond
	batchSize        = 32               // timers fired in one SQL call
	pollLookback     = 30 * time.Second // how far back a normal poll scans
	fullScanInterval = 10 * time.Second // how often a poll scans all overdue timers
	retryMin         = time.Second      // after a failed attempt, doubled each time
	retryMax         = time.Minute
	errorBytesMax    = 500 // bytes of the error text that are stored
)

// NotifyScheduled wakes Run if one of the committed ops is due before the next poll.
func (svc *Service) NotifyScheduled(ops []Op) {
	if slices.ContainsFunc(ops, func(o Op) bool { return !o.Cancel && o.Delay < pollInterval }) {
		select {
		case svc.timerSet <- struct{}{}:
		default:
		}
	}
}

// Run fires due timers until ctx ends.
func (svc *Service) Run(ctx context.Context) {
	failed := dbcall.ErrorLogger(svc.log, "fire timers")
	var all time.Time // time of the last full scan
	for ctx.Err() == nil {
		since := pollLookback
		if time.Since(all) >= fullScanInterval {
			since, all = 0, time.Now()
		}
		wait, err := svc.fireDue(ctx, since)
		if err != nil {
			if ctx.Err() == nil {
				failed(err)
			}
			wait, all = pollInterval, time.Time{}
		}
		if wait <= 0 {
			continue
		}
		t := time.NewTimer(wait)
		select {
		case <-ctx.Done():
		case <-t.C:
		case <-svc.timerSet:
		}
		t.Stop()
	}
}

// fireDue fires one batch of due timers and returns the time until the next poll.
//
// Most polls look back only pollLookback. Fired timers leave dead index entries while any
// snapshot is open, and a full scan has to step over them.
func (svc *Service) fireDue(ctx context.Context, since time.Duration) (wait time.Duration, err error) {
	call, cancel := context.WithTimeout(ctx, svc.cfg.CallTimeout)
	defer cancel()
	due, err := svc.db.DueTimers(call, since, batchSize)
	if err != nil {
		return 0, dbcall.Wrap("poll due timers", err)
	}
	wait = pollInterval
	if n := slices.IndexFunc(due, func(t store.DueTimer) bool { return t.Wait > 0 }); n >= 0 {
		wait = min(wait, due[n].Wait)
		due = due[:n]
	} else if len(due) == batchSize {
		wait = 0
	}
	if len(due) == 0 {
		return wait, nil
	}
	fired, err := svc.fire(call, due)
	if fired == 0 && err == nil {
		// Another broker is firing these timers, or all were postponed.
		wait = pollInterval
	}
	return wait, err
}

// firing is a due timer with its staged message.
type firing struct {
	t      store.DueTimer
	staged *writer.Staged
}

// idBase returns the message id assigned when the timer was scheduled.
func (x firing) idBase() segment.IDBase { return segment.IDBase{Hi: x.t.IDHi, Lo: x.t.IDLo} }

// fire stores the messages of due timers and returns how many timers it completed.
func (svc *Service) fire(ctx context.Context, due []store.DueTimer) (fired int, err error) {
	all, err := svc.firings(ctx, due)
	if err != nil || len(all) == 0 {
		return 0, err
	}
	var parts []*catalog.Partition
	for _, x := range all {
		if !slices.Contains(parts, x.staged.Partition()) {
			parts = append(parts, x.staged.Partition())
		}
	}
	release, err := svc.writer.AcquireBarriers(ctx, parts)
	if err != nil {
		return 0, err
	}
	defer release()
	timers := make([]store.FiringTimer, len(all))
	for i, x := range all {
		seg, err := x.staged.Encode(ctx)
		if err != nil {
			return 0, err
		}
		timers[i] = store.FiringTimer{Queue: x.t.Queue, Key: x.t.Key, Segment: seg}
	}
	res, claimed, err := svc.db.FireTimers(ctx, timers)
	if err != nil {
		// If the call committed anyway, the next poll no longer finds these timers.
		return 0, dbcall.Wrap("fire timers", err)
	}
	for i, x := range all {
		if !claimed[i] {
			continue
		}
		gone, err := svc.applyResult(ctx, x, &res[i])
		if err != nil {
			return fired, err
		}
		if gone {
			fired++
		}
	}
	return fired, nil
}

// firings stages each timer's message, by ascending partition id. It postpones timers
// whose message the queue rejects.
func (svc *Service) firings(ctx context.Context, due []store.DueTimer) (all []firing, err error) {
	msgs := make([]model.Message, len(due))
	for i, t := range due {
		msgs[i] = model.Message{Queue: t.Queue, ID: t.ID, Value: t.Payload}
		if t.Partition != nil {
			msgs[i].Partition = *t.Partition
		}
	}
	routes := svc.writer.Route(ctx, msgs, writer.RouteCreate)
	for i, t := range due {
		if err := routes[i].Err; err != nil {
			if err := svc.delayTimer(ctx, t, err); err != nil {
				return nil, err
			}
			continue
		}
		x := firing{t, svc.writer.Stage(routes[i].Partition)}
		x.staged.Add(&routes[i], &model.Pushed{})
		x.staged.SetIDBase(x.idBase())
		all = append(all, x)
	}
	slices.SortStableFunc(all, func(a, b firing) int { return cmp.Compare(a.staged.Partition().ID, b.staged.Partition().ID) })
	return all, nil
}

// applyResult handles the result of a timer that this broker claimed, and reports whether
// the timer was deleted.
func (svc *Service) applyResult(ctx context.Context, x firing, r *store.SegmentResult) (gone bool, err error) {
	if r.Next >= 0 {
		x.staged.Partition().Observe(r.Epoch, r.LogStart, r.Next, r.Txn)
	}
	switch r.Status {
	case store.SegmentStored, store.SegmentAlready:
		x.staged.Stored(r, x.idBase())
		svc.metrics.timersFired.Inc()
		return true, nil
	case store.SegmentDuplicates:
		svc.writer.CountDuplicates(writer.LayerStore, 1)
		return true, nil
	case store.SegmentGone: // the next poll resolves the queue name again
		x.staged.PartitionDeleted()
		return false, nil
	default: // the route is stale
		return false, svc.catalog.Reload(ctx, x.staged.Partition().Queue)
	}
}

// delayTimer postpones a timer that cannot fire and records why. A database error is
// returned instead, since the next poll retries anyway.
func (svc *Service) delayTimer(ctx context.Context, t store.DueTimer, why error) error {
	var l *dbcall.Error
	if errors.As(why, &l) || ctx.Err() != nil {
		return why
	}
	by := retryMax
	if t.Attempts < 6 {
		by = retryMin << t.Attempts
	}
	text := why.Error()
	svc.log.Warn("timer cannot be fired; will retry", "queue", t.Queue, "key", t.Key, "error", text)
	if err := svc.db.DelayTimer(ctx, t, by, strings.ToValidUTF8(text[:min(len(text), errorBytesMax)], "")); err != nil {
		return dbcall.Wrap("postpone timer", err)
	}
	return nil
}
