package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"queenmq/queen/queentype"
	"queenmq/store"
)

// Timers do not create their queue until one fires, so a name can have timers and no queue. Their
// number needs the permission to describe the queue, and their keys and messages that to read it.

// Timer is timer.Scheduler.Timer.
func (c Caller) Timer(ctx context.Context, queue, key string) (t queentype.PendingTimer, found bool, err error) {
	if err := c.Require(ReadQueue, queue, ""); err != nil {
		return t, false, err
	}
	return c.engine.Timer(ctx, queue, key)
}

// ListTimers is timer.Scheduler.ListTimers.
func (c Caller) ListTimers(ctx context.Context, queue, after string, limit int, failing bool, room *queentype.AnswerRoom) (page []queentype.PendingTimer, more bool, err error) {
	if err := c.Require(ReadQueue, queue, ""); err != nil {
		return nil, false, err
	}
	return c.engine.ListTimers(ctx, queue, after, limit, failing, room)
}

// CancelTimerAction returns the action that canceling a timer counts as. A writer may cancel any timer. A delayed job may also be
// canceled by a consumer of the default group, like the job that it will become.
func (c Caller) CancelTimerAction(queue, key string) Action {
	if strings.HasPrefix(key, queentype.DelayedJobPrefix) && c.Can(Consume, queue, "") {
		return Consume
	}
	return WriteQueue
}

// CancelTimer cancels one timer. The status is queentype.TimerAbsent if it was not pending.
func (c Caller) CancelTimer(ctx context.Context, queue, key string) (queentype.TimerResult, error) {
	if err := c.Require(c.CancelTimerAction(queue, key), queue, ""); err != nil {
		return queentype.TimerResult{}, err
	}
	results, err := c.engine.Timers(ctx, []queentype.TimerOp{{Cancel: true, Queue: queue, Key: key}})
	if err != nil {
		return queentype.TimerResult{}, err
	}
	return results[0], nil
}

// TimerQueues returns the visible names that have pending timers, in order.
func (c Caller) TimerQueues(ctx context.Context) ([]string, error) {
	return c.engine.TimerQueues(ctx, c.sees)
}

// CountTimers is timer.Scheduler.CountTimers, for the queues that the caller may describe.
func (c Caller) CountTimers(ctx context.Context, queues ...string) ([]store.TimerCount, error) {
	return c.engine.CountTimers(ctx, visible(c, queues, c.sees))
}

// TimerOnlyQueues returns the visible names that have timers and are not among the existing
// queues, which are in name order.
func (c Caller) TimerOnlyQueues(ctx context.Context, existing []queentype.Queue) ([]string, error) {
	names, err := c.TimerQueues(ctx)
	return slices.DeleteFunc(names, func(name string) bool {
		_, exists := slices.BinarySearchFunc(existing, name, func(q queentype.Queue, name string) int { return strings.Compare(q.Name, name) })
		return exists
	}), err
}

// ErrOnlyTimers refines queentype.ErrUnknownQueue for a name that has pending timers.
var ErrOnlyTimers = errors.New("the first timer that fires creates the queue")

// ExplainUnknown returns err, unless that says that the queue is unknown although it has pending
// timers. The result then says so, and also matches ErrOnlyTimers.
func (c Caller) ExplainUnknown(ctx context.Context, err error, queue string) error {
	if !errors.Is(err, queentype.ErrUnknownQueue) {
		return err
	}
	if errors.Is(err, queentype.ErrStillTimer) { // it names the timer
		return fmt.Errorf("%w; %w", err, ErrOnlyTimers)
	}
	if counts, _ := c.CountTimers(ctx, queue); len(counts) == 0 || counts[0].Pending == 0 { // without a count, err is still true
		return err
	}
	return fmt.Errorf("%w: %q has pending timers but no messages yet: %w", queentype.ErrUnknownQueue, queue, ErrOnlyTimers)
}
