package admin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"queenmq/queen/queentype"
)

// Seeing, retrying or canceling a group's jobs needs the permissions to consume them, because a consumer decides their outcomes
// anyway. Pausing the group needs those of a seek.

// Job is jobs.Control.Job.
func (c Caller) Job(ctx context.Context, ref queentype.JobRef) (queentype.Job, error) {
	if err := c.Require(Consume, ref.Queue, ref.Group); err != nil {
		return queentype.Job{}, err
	}
	return c.engine.Job(ctx, ref)
}

// AwaitJob is jobs.Control.AwaitJob. The caller must still have its permission when the wait ends.
func (c Caller) AwaitJob(ctx context.Context, ref queentype.JobRef, wait time.Duration) (queentype.Job, error) {
	if err := c.Require(Consume, ref.Queue, ref.Group); err != nil {
		return queentype.Job{}, err
	}
	job, err := c.engine.AwaitJob(ctx, ref, wait)
	if err := c.Require(Consume, ref.Queue, ref.Group); err != nil {
		return queentype.Job{}, err
	}
	return job, err
}

// Jobs is jobs.Control.Jobs.
func (c Caller) Jobs(ctx context.Context, q queentype.JobQuery) (queentype.JobPage, error) {
	if err := c.Require(Consume, q.Queue, q.Group); err != nil {
		return queentype.JobPage{}, err
	}
	return c.engine.Jobs(ctx, q)
}

// CancelJob is jobs.Control.CancelJob.
func (c Caller) CancelJob(ctx context.Context, ref queentype.JobRef) (queentype.JobChange, error) {
	if err := c.Require(Consume, ref.Queue, ref.Group); err != nil {
		return queentype.JobChange{}, err
	}
	return c.engine.CancelJob(ctx, ref)
}

// RetryJob is jobs.Control.RetryJob, but also replays a dead letter, with the permissions of a replay.
func (c Caller) RetryJob(ctx context.Context, ref queentype.JobRef) (queentype.JobChange, error) {
	if err := c.Require(Consume, ref.Queue, ref.Group); err != nil {
		return queentype.JobChange{}, err
	}
	change, err := c.engine.RetryJob(ctx, ref)
	if err != nil || change.Was != queentype.JobDead {
		return change, err
	}
	return c.replayJob(ctx, &change.Job)
}

func (c Caller) replayJob(ctx context.Context, dead *queentype.Job) (queentype.JobChange, error) {
	if dead.DeadLetterID == 0 {
		return queentype.JobChange{}, fmt.Errorf("%w: the job is just becoming a dead letter, or was just replayed; try again", queentype.ErrUnavailable)
	}
	results, err := c.ReplayDeadLetters(ctx, queentype.DeadQuery{
		Queue: dead.Queue, Group: &dead.Group, IDs: []int64{dead.DeadLetterID}, AfterID: dead.DeadLetterID - 1,
	})
	switch {
	case err != nil:
		return queentype.JobChange{}, err
	case len(results) == 0:
		return queentype.JobChange{}, fmt.Errorf("%w: the dead letter was purged or replayed meanwhile", queentype.ErrUnresolvable)
	case results[0].Err != nil:
		return queentype.JobChange{}, results[0].Err
	}
	change := queentype.JobChange{Was: queentype.JobDead, Changed: true, Job: queentype.Job{
		Queue: dead.Queue, Group: dead.Group, Kind: dead.Kind, Paused: dead.Paused, State: queentype.JobRetrying,
		ID: dead.ID, Partition: dead.Partition, PartitionID: dead.PartitionID, Offset: dead.Offset,
	}}
	if job, err := c.engine.Job(ctx, change.Job.Ref()); err == nil { // the replay has succeeded either way
		change.Job = job
	}
	return change, nil
}

// ChangeJobs is jobs.Control.ChangeJobs. Dead jobs need the permissions of a replay. A dry run needs the same ones.
func (c Caller) ChangeJobs(ctx context.Context, a queentype.JobAction) (queentype.BulkStep, error) {
	if err := c.Require(Consume, a.Queue, a.Group); err != nil {
		return queentype.BulkStep{}, err
	}
	a.MayReplay = c.Can(ReplayDeadLetters, a.Queue, "")
	step, err := c.engine.ChangeJobs(ctx, a)
	if !errors.Is(err, queentype.ErrNeedsReplay) {
		return step, err
	}
	if denied := c.Require(ReplayDeadLetters, a.Queue, ""); denied != nil {
		return step, fmt.Errorf("%w: %w", denied, err)
	}
	a.MayReplay = true // it was granted just now
	return c.engine.ChangeJobs(ctx, a)
}

// PauseGroup is jobs.Control.PauseGroup.
func (c Caller) PauseGroup(ctx context.Context, group, queue string, paused bool) (changed bool, err error) {
	if err := c.Require(SeekGroup, queue, group); err != nil {
		return false, err
	}
	return c.engine.PauseGroup(ctx, group, queue, paused)
}

// ConvertGroup is jobs.Control.ConvertGroup.
func (c Caller) ConvertGroup(ctx context.Context, group, queue string, how queentype.Conversion) (changed bool, err error) {
	if err := c.Require(SeekGroup, queue, group); err != nil {
		return false, err
	}
	return c.engine.ConvertGroup(ctx, group, queue, how)
}
