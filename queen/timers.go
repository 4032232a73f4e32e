package queen

import (
	"context"

	"queenmq/queen/internal/timer"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// The package that defines each type documents its fields and methods.
type (
	TimerOp      = queentype.TimerOp
	TimerStatus  = queentype.TimerStatus
	TimerResult  = queentype.TimerResult
	TimerRepeat  = queentype.TimerRepeat
	Inbound      = queentype.Inbound
	PendingTimer = queentype.PendingTimer

	// TimerCount is the number of timers of a queue.
	TimerCount = store.TimerCount
)

// The limits and outcomes of timer operations.
const (
	TimerOpsMax          = timer.TimerOpsMax // operations of a call
	TimerKeyBytesMax     = timer.TimerKeyBytesMax
	TimerPayloadBytesMax = timer.TimerPayloadBytesMax
	TimerHorizon         = timer.TimerHorizon // longest delay
	TimerPageDefault     = timer.TimerPageDefault
	TimerPageMax         = timer.TimerPageMax
	TimerCountMax        = timer.TimerCountMax // timers counted per queue
	TimerScheduled       = queentype.TimerScheduled
	TimerRescheduled     = queentype.TimerRescheduled // replaced a pending timer
	TimerUnchanged       = queentype.TimerUnchanged   // the same repeating timer was pending
	TimerCancelled       = queentype.TimerCancelled
	TimerAbsent          = queentype.TimerAbsent // nothing to cancel: the timer never existed or has fired
)

// Timers schedules and cancels timers in one call, all or nothing.
func (e *Engine) Timers(ctx context.Context, ops []TimerOp) ([]TimerResult, error) {
	return e.scheduler.Apply(e.health.WithTerm(ctx), ops)
}

// Timer returns a pending timer. found is false if it does not exist or has fired.
func (e *Engine) Timer(ctx context.Context, queue, key string) (t PendingTimer, found bool, err error) {
	return e.scheduler.Get(ctx, queue, key)
}

// ListTimers returns a queue's pending timers with keys greater than after, in key order, and
// whether more follow. limit defaults to TimerPageDefault and is capped at TimerPageMax.
func (e *Engine) ListTimers(ctx context.Context, queue, after string, limit int) (page []PendingTimer, more bool, err error) {
	return e.scheduler.List(ctx, queue, after, limit, false)
}

// ListFailingTimers is ListTimers for the timers with a failed attempt.
func (e *Engine) ListFailingTimers(ctx context.Context, queue, after string, limit int) (page []PendingTimer, more bool, err error) {
	return e.scheduler.List(ctx, queue, after, limit, true)
}

// TimerQueues returns up to 100,000 names that have pending timers, in order. Such a queue
// need not exist: the first timer that fires creates it.
func (e *Engine) TimerQueues(ctx context.Context) ([]string, error) {
	return e.scheduler.Queues(ctx, func(string) bool { return true })
}

// TimerQueuesWhere is TimerQueues for the names that keep accepts. Others do not count against the limit.
func (e *Engine) TimerQueuesWhere(ctx context.Context, keep func(queue string) bool) ([]string, error) {
	return e.scheduler.Queues(ctx, keep)
}

// CountTimers counts up to TimerCountMax timers of each queue.
func (e *Engine) CountTimers(ctx context.Context, queues []string) ([]TimerCount, error) {
	return e.scheduler.Count(ctx, queues)
}

// TimerTotals returns the totals of all timers. The result may be cached.
func (e *Engine) TimerTotals(ctx context.Context) (store.TimerTotals, error) {
	return e.monitor.TimerTotals(ctx)
}
