package client

import (
	"context"
	"slices"
)

// AckStatus returns the status with which a worker acknowledges a job whose handler has returned err.
// ctx is the context that [WorkerConfig.Hook] got. The statuses are those of the HTTP API:
//
//   - "completed" for nil, and for [ErrAlreadyCompleted] from [Complete]. After Complete, the
//     job can still fail; see [WorkerConfig.OnUncommitted].
//   - "failed" for an error, a panic or [RetryAfter]. The broker dead-letters the job if that
//     exceeds the queue's retry limit.
//   - "retry" for [Snooze], and for an error after [ErrLeaseLost], or that error from [Complete].
//   - "postpone" for [Postpone], for an error after [ErrShutdown], and for [ErrInProgress] from [Complete].
//   - "dlq" for [DeadLetter].
func AckStatus(ctx context.Context, err error) string { return outcomeOf(ctx, err).status }

// hooked returns a handler that runs handler through hook.
func hooked(hook func(context.Context, *Job, func(context.Context) error) error, handler Handler) Handler {
	return func(ctx context.Context, job *Job) error {
		var from, to int // the results of the handler's last run; the others are the hook's
		discard := func() { job.results, to = slices.Delete(job.results, from, to), from }
		return hook(ctx, job, func(ctx context.Context) (err error) {
			discard()
			from = len(job.results)
			invalid, result := job.invalid, job.result
			defer func() {
				if p := recover(); p != nil {
					err = panicError(p)
				}
				to, job.invalid = len(job.results), invalid
				if err != nil {
					discard()
					job.result = result
				}
			}()
			return handler.run(ctx, job)
		})
	}
}
