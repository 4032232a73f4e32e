package queen

import (
	"context"

	"github.com/google/uuid"

	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
)

// Package [queentype] documents the fields and methods of these types.
type (
	JobState    = queentype.JobState
	JobRef      = queentype.JobRef
	Job         = queentype.Job
	JobQuery    = queentype.JobQuery
	JobPage     = queentype.JobPage
	JobChange   = queentype.JobChange
	CanceledJob = queentype.CanceledJob
)

// The states of a job.
const (
	JobWaiting  = queentype.JobWaiting
	JobRunning  = queentype.JobRunning
	JobRetrying = queentype.JobRetrying
	JobHeld     = queentype.JobHeld
	JobFinished = queentype.JobFinished
	JobDead     = queentype.JobDead
)

// ErrJobCanceled is the result of an ack for a job that was canceled under its lease. It wraps
// ErrLeaseLost, but the lease keeps its other messages.
var ErrJobCanceled = model.ErrJobCanceled

// Job finds a job. An id that was stored more than once stands for its unfinished message, or else its
// latest. It returns ErrUnresolvable if there is none, and ErrInvalidRequest if the reference must say more.
func (e *Engine) Job(ctx context.Context, ref JobRef) (Job, error) { return e.jobs.Get(ctx, ref) }

// Jobs lists a group's waiting, running, retrying or held jobs. The cost does not depend on the backlog.
// Long ids may shorten the page.
func (e *Engine) Jobs(ctx context.Context, q JobQuery) (JobPage, error) { return e.jobs.List(ctx, q) }

// RetryJob makes a job that waits for a retry due now. It does not replay a dead letter.
func (e *Engine) RetryJob(ctx context.Context, ref JobRef) (JobChange, error) {
	return e.jobs.Retry(ctx, ref)
}

// CancelJob makes a group skip an unfinished job. If it is running, its lease keeps its other messages.
func (e *Engine) CancelJob(ctx context.Context, ref JobRef) (JobChange, error) {
	return e.jobs.Cancel(ctx, ref)
}

// EndHolds retries up to 100 of a group's held jobs in one commit, or with cancel cancels them. Start with an empty cursor, and
// pass next until it is empty. That takes each job once, and never a job that was waiting behind one.
func (e *Engine) EndHolds(ctx context.Context, group, queue, cursor string, cancel bool) (changed int, next string, err error) {
	return e.jobs.EndHolds(ctx, group, queue, cursor, cancel)
}

// CanceledJobs returns the canceled jobs of a lease for which it has sent no ack yet.
func (e *Engine) CanceledJobs(ctx context.Context, lease uuid.UUID) ([]CanceledJob, error) {
	return e.jobs.Canceled(ctx, lease)
}

// PauseGroup pauses or resumes an HTTP group or a share group in a queue, and reports whether that changed
// it. A paused group gets no messages at any broker. Its leases continue.
func (e *Engine) PauseGroup(ctx context.Context, group, queue string, paused bool) (changed bool, err error) {
	return e.jobs.Pause(ctx, group, queue, paused)
}

// ConvertGroup gives an HTTP group the order that its queue's options name, in one commit, and reports whether that
// changed it. Finished jobs stay finished, and the others keep their counts, delays and holds. It returns ErrGroupNotEmpty
// while a job is leased, and ErrGroupType for a group of Kafka clients.
func (e *Engine) ConvertGroup(ctx context.Context, group, queue string) (changed bool, err error) {
	return e.jobs.Convert(ctx, group, queue)
}
