package timer

import (
	"cmp"
	"context"
	"slices"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/task"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Every broker polls, so a timer scheduled on another broker is noticed within
// pollInterval.
const (
	pollInterval  = 500 * time.Millisecond
	batchSize     = 32          // timers fired in one SQL call
	batchBytesMax = 4 << 20     // of their messages; the last may exceed it
	retryMin      = time.Second // after a failed attempt, doubled each time
	retryMax      = time.Minute
	retryHopeless = 24 * time.Hour // for a message that no queue accepts
	errorBytesMax = 500            // bytes of the error text that are stored
)

// NotifyScheduled wakes the task if one of the committed ops is due before the next poll.
func (svc *Scheduler) NotifyScheduled(ops []queentype.TimerOp) {
	if slices.ContainsFunc(ops, func(o queentype.TimerOp) bool {
		return !o.Cancel && max(o.Delay, time.Until(o.DeliverAt)) < pollInterval
	}) {
		svc.wake()
	}
}

func (svc *Scheduler) wake() {
	select {
	case svc.timerSet <- struct{}{}:
	default:
	}
}

// Task fires due timers.
func (svc *Scheduler) Task() task.Task {
	var back lookback
	var wait time.Duration
	return task.Task{
		Name: "timers", Every: pollInterval, Pause: func() time.Duration { return wait }, Wake: svc.timerSet, Stopped: svc.isolated.wg.Wait,
		Round: func(ctx context.Context) (err error) {
			wait, err = svc.fireDue(ctx, &back)
			if err != nil {
				wait, back = pollInterval, lookback{}
			}
			return cmp.Or(err, svc.publisher.Fault())
		},
	}
}

// findDue reads a batch of timers. If it is full, more may follow.
func (svc *Scheduler) findDue(ctx context.Context, q store.TimerQuery, rows int) (timers []store.DueTimer, full bool, err error) {
	q.RowsMax, q.BytesMax, q.HeadersMax, q.HeaderOverhead = rows, batchBytesMax, queentype.HeadersMax, queentype.HeaderOverhead
	timers, err = svc.db.FindDueTimers(ctx, q)
	size := 0
	for i := range timers {
		size += timers[i].Size
	}
	return timers, len(timers) == rows || size >= batchBytesMax, dbcall.Wrap("poll due timers", err)
}

// fireDue fires one batch of due timers and returns the time until the next poll.
func (svc *Scheduler) fireDue(ctx context.Context, back *lookback) (wait time.Duration, err error) {
	call, cancel := context.WithTimeout(ctx, svc.cfg.CallTimeout)
	defer cancel()
	skipped, rejoined := svc.isolated.list()
	since := back.begin(time.Now(), len(skipped) > 0, rejoined)
	due, full, err := svc.findDue(call, store.TimerQuery{Since: since, Within: pollInterval, Queues: skipped}, batchSize)
	if err != nil {
		return 0, err
	}
	usable := back.read(time.Now())
	if !usable {
		return 0, nil
	}
	wait = pollInterval
	if n := slices.IndexFunc(due, func(t store.DueTimer) bool { return t.Wait > 0 }); n >= 0 {
		due, full, wait = due[:n], false, min(wait, due[n].Wait)
	}
	shares, err := svc.route(call, due)
	if err != nil {
		return 0, err
	}
	svc.fire(call, shares, false)
	taken := 0
	for _, s := range shares {
		if s.taken {
			taken++
		}
		if s.Err != nil {
			svc.isolate(ctx, s.timers[0].Queue)
		}
	}
	if taken > 0 && taken == len(shares) {
		back.end(false)
		return pollInterval, nil // leave them to the other broker
	}
	if !full {
		back.end(taken == 0)
		return wait, nil
	}
	for _, queue := range backlogged(due) {
		svc.isolate(ctx, queue)
	}
	return 0, nil
}
