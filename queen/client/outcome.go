package client

import (
	"context"
	"errors"
	"strings"
	"time"
)

// The statuses of an ack.
const (
	statusCompleted = "completed"
	statusFailed    = "failed"
	statusRetry     = "retry"
	statusPostpone  = "postpone"
	statusDead      = "dlq"
)

// The broker's limits for an ack. It would refuse a whole batch for one longer delay.
const (
	delayMax       = 90 * 24 * time.Hour
	reasonBytesMax = 4096
)

// RetryAfter returns an error that fails the job like err, but with the given delay instead of the
// queue's. The delay is limited to 90 days.
func RetryAfter(delay time.Duration, err error) error {
	return &outcomeError{outcome{status: statusFailed, delay: &delay}, err}
}

// Snooze returns an error that makes the job run again after the given delay, without counting a
// failure. The next run still counts towards the queue's maxDeliveries; see [Postpone]. The delay is
// limited to 90 days. In an ordered group the job's partition waits too.
func Snooze(delay time.Duration) error {
	return &outcomeError{outcome{status: statusRetry, delay: &delay}, errors.New("snoozed for " + delay.String())}
}

// Postpone is [Snooze], except that this run does not count towards the queue's maxDeliveries or
// [Job.Attempt]. So nothing limits how often a job is postponed. The delay is at least a millisecond,
// unless the worker is stopping.
func Postpone(delay time.Duration) error {
	return &outcomeError{outcome{status: statusPostpone, delay: &delay}, errors.New("postponed for " + delay.String())}
}

// DeadLetter returns an error that dead-letters the job at once, with err as the reason. Use it
// when a retry cannot help.
func DeadLetter(err error) error { return &outcomeError{outcome{status: statusDead}, err} }

// outcome is the content of a job's ack.
type outcome struct {
	status string
	reason string
	delay  *time.Duration // nil: the queue decides
}

// The outcomes of a job that the worker gives back through no fault of the job.
var (
	unstarted = outcome{status: statusPostpone}
	// The delivery counts, because the job may be the reason for a lost lease.
	interrupted = outcome{status: statusRetry}
	// The delivery does not count. Otherwise a deployment could make a job a dead letter.
	shutDown = outcome{status: statusPostpone}
)

// interruption returns the outcome of a job that could not finish under ctx.
func interruption(ctx context.Context) outcome {
	if errors.Is(context.Cause(ctx), ErrShutdown) {
		return shutDown
	}
	return interrupted
}

// returnsJob reports whether a status makes the job run again without counting a failure.
func returnsJob(status string) bool { return status == statusRetry || status == statusPostpone }

type outcomeError struct {
	outcome outcome
	cause   error // may be nil
}

func (e *outcomeError) Error() string {
	if e.cause == nil {
		return "the handler gave no reason"
	}
	return e.cause.Error()
}

func (e *outcomeError) Unwrap() error { return e.cause }

// outcomeOf interprets the result of a handler that ran with ctx.
func outcomeOf(ctx context.Context, err error) outcome {
	if err == nil {
		return outcome{status: statusCompleted}
	}
	o := outcome{status: statusFailed}
	if chosen, ok := errors.AsType[*outcomeError](err); ok {
		o = chosen.outcome
	} else if cause := context.Cause(ctx); errors.Is(cause, ErrLeaseLost) || errors.Is(cause, ErrShutdown) {
		return interruption(ctx)
	}
	if o.status == statusFailed || o.status == statusDead {
		o.reason = err.Error()
		if text := o.reason; len(text) > reasonBytesMax { // a wrapped error has its cause at the end
			const gap, end = "…", reasonBytesMax / 4
			o.reason = strings.ToValidUTF8(text[:reasonBytesMax-end-len(gap)]+gap+text[len(text)-end:], "")
		}
	}
	return o
}

// yielding gives a handler's postponement a delay. Without one the job would stay first in its
// partition, and a suspect would stay a suspect, so it could shut out all other jobs for ever.
func (o outcome) yielding() outcome {
	if o.status == statusPostpone && o.delayMs() == nil {
		o.delay = new(time.Millisecond)
	}
	return o
}

// delayMs returns the delay as an ack takes it.
func (o outcome) delayMs() *int64 {
	if o.delay == nil || returnsJob(o.status) && *o.delay <= 0 {
		return nil
	}
	return new(int64((min(max(*o.delay, 0), delayMax) + time.Millisecond - 1) / time.Millisecond))
}
