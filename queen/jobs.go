package queen

import (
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
