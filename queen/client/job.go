package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"queenmq/queen/api"
)

// Causes of the cancellation of a handler's context; see [context.Cause].
var (
	// ErrLeaseLost means that the job may already be running at another worker.
	ErrLeaseLost = errors.New("the job's lease is lost")
	// ErrJobCanceled means that the job was canceled at the broker, and will not run again. It wraps
	// ErrLeaseLost. The handler's result is discarded.
	ErrJobCanceled = fmt.Errorf("%w: the job was canceled", ErrLeaseLost)
	// ErrShutdown means that the worker is stopping and its ShutdownTimeout has passed.
	ErrShutdown = errors.New("the worker is shutting down")
)

// Handler processes one job. Its result decides the acknowledgment:
//
//   - nil completes the job.
//   - An error or a panic counts a failure. The job returns after the queue's retry delay, or is
//     dead-lettered once it has exceeded the queue's retry limit.
//   - [RetryAfter], [Snooze], [Postpone] and [DeadLetter], also when wrapped, choose another outcome.
//
// A handler must return soon after ctx ends. If the cause is [ErrLeaseLost] or [ErrShutdown], a
// plain error returns the job without counting a failure. If it has not returned after
// [WorkerConfig.CancelTimeout], the worker abandons it and fails the job.
//
// Delivery is at least once: a job runs again if its worker dies before the acknowledgment. With
// [Complete], its effect on the database commits only once.
type Handler func(ctx context.Context, job *Job) error

// Job is a message that a [Handler] is processing. It is not safe for concurrent use.
type Job struct {
	Message
	Offset    int64
	CreatedAt time.Time
	// LeaseID, PartitionID and Offset are the arguments of the SQL function complete. See [Complete].
	LeaseID     string
	PartitionID int64
	// Attempt counts the deliveries to the group, from 1. It includes snoozes, but not deliveries
	// that were postponed, that a shutdown interrupted, or that a worker returned without starting them.
	Attempt int
	// LastAttempt means that the job will not run again if this attempt fails, unless it is retried by hand. A snooze may
	// still run it again.
	LastAttempt bool
	// PushHeaders are added to each message of a later [Job.Push], except for the keys that the
	// message has. [WorkerConfig.Hook] can set them to carry a trace through a pipeline.
	PushHeaders []Header

	results [][]byte // push items
	invalid error    // of the first message that could not be encoded
	result  jobResult
	passed  bool // Complete has passed the result to its transaction

	schema     string          // WorkerConfig.Schema
	completing bool            // see RequireComplete
	abort      func(why error) // of the transaction in which Complete has succeeded
}

// RequireComplete says that a transaction completes the job with the SQL function complete. If the handler returns nil
// and no such transaction has committed, the job fails; see [WorkerConfig.OnUncommitted]. [Complete] calls it, so only a
// handler that calls the SQL function in another way needs it.
func (j *Job) RequireComplete() { j.completing = true }

// SetResult sets what the job returns, as the JSON of v. Pass JSON text as a [encoding/json.RawMessage]. If the handler returns nil,
// the commit that completes the job stores the result, and [Client.Job] returns it. The value null is no result.
//
// If v cannot be encoded, or its JSON has more than 64 KiB, that error is stored instead, as by [Job.SetResultError]. A job that uses
// [Complete] must set its result before that call: afterwards, SetResult aborts the transaction and fails the job.
func (j *Job) SetResult(v any) {
	value, err := marshal(v)
	if err == nil {
		err = api.CheckResult(value)
	}
	if err != nil || !api.IsResult(value) {
		value = nil
	}
	j.setResult(jobResult{value, err})
}

// SetResultError says why the job has no result. If the handler returns nil, the job is still completed, because its work is done.
// [Client.Job] then returns the text in ResultError. [Complete] returns the error instead, because its transaction can be rolled back.
func (j *Job) SetResultError(why error) { j.setResult(jobResult{err: why}) }

func (j *Job) setResult(r jobResult) {
	j.result, j.passed = r, false
	if j.abort != nil && r.isSet() {
		j.abort(errResultAfterComplete)
	}
}

// jobResult is what a job returns, or why that cannot be stored.
type jobResult struct {
	value []byte // JSON; nil without one
	err   error
}

func (r jobResult) isSet() bool { return r.value != nil || r.err != nil }

// addTo adds the result to an ack that completes the job.
func (r jobResult) addTo(ack *api.Ack) {
	ack.Result = r.value
	if r.err != nil {
		ack.Error = r.err.Error()
	}
}

// Push adds a copy of each message to the job's completion. If the handler returns nil, one
// transaction stores them and completes the job. Otherwise they are discarded. So they are stored
// once however often the job runs, even in a queue without deduplication.
//
// A message whose ID is already stored is left out. If the broker rejects a message, nothing is
// stored and the job fails with that error. A job that uses [Complete] must push from SQL instead:
// after Complete, Push aborts that transaction and fails the job.
func (j *Job) Push(messages ...Message) {
	if j.abort != nil && len(messages) > 0 {
		j.abort(errPushWithComplete)
	}
	for _, m := range messages {
		own := m.Headers
		m.Headers = slices.Clip(own) // append must not write to the caller's array
		for _, h := range j.PushHeaders {
			if !slices.ContainsFunc(own, func(o Header) bool { return o.Key == h.Key }) {
				m.Headers = append(m.Headers, h)
			}
		}
		item, _, err := m.encode()
		if err != nil && j.invalid == nil {
			j.invalid = err
		}
		j.results = append(j.results, item)
	}
}
