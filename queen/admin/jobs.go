package admin

import (
	"context"
	"fmt"

	"queenmq/queen"
)

// Seeing a group's jobs needs the permissions to consume them. Changing a job or pausing the group
// needs those of a seek.

// Job is [Engine.Job].
func (c Caller) Job(ctx context.Context, ref queen.JobRef) (queen.Job, error) {
	if err := c.Require(Consume, ref.Queue, ref.Group); err != nil {
		return queen.Job{}, err
	}
	return c.engine.Job(ctx, ref)
}

// Jobs is [Engine.Jobs].
func (c Caller) Jobs(ctx context.Context, q queen.JobQuery) (queen.JobPage, error) {
	if err := c.Require(Consume, q.Queue, q.Group); err != nil {
		return queen.JobPage{}, err
	}
	return c.engine.Jobs(ctx, q)
}

// CancelJob is [Engine.CancelJob].
func (c Caller) CancelJob(ctx context.Context, ref queen.JobRef) (queen.JobChange, error) {
	if err := c.Require(SeekGroup, ref.Queue, ref.Group); err != nil {
		return queen.JobChange{}, err
	}
	return c.engine.CancelJob(ctx, ref)
}

// RetryJob is [Engine.RetryJob], but also replays a dead letter, with the permissions of a replay.
func (c Caller) RetryJob(ctx context.Context, ref queen.JobRef) (queen.JobChange, error) {
	if err := c.Require(SeekGroup, ref.Queue, ref.Group); err != nil {
		return queen.JobChange{}, err
	}
	change, err := c.engine.RetryJob(ctx, ref)
	if err != nil || change.Was != queen.JobDead {
		return change, err
	}
	return c.replayJob(ctx, &change.Job)
}

func (c Caller) replayJob(ctx context.Context, dead *queen.Job) (queen.JobChange, error) {
	if dead.DeadLetterID == 0 {
		return queen.JobChange{}, fmt.Errorf("%w: the job is just becoming a dead letter, or was just replayed; try again", queen.ErrUnavailable)
	}
	results, err := c.ReplayDeadLetters(ctx, queen.DeadQuery{
		Queue: dead.Queue, Group: &dead.Group, IDs: []int64{dead.DeadLetterID}, AfterID: dead.DeadLetterID - 1,
	})
	switch {
	case err != nil:
		return queen.JobChange{}, err
	case len(results) == 0:
		return queen.JobChange{}, fmt.Errorf("%w: the dead letter was purged or replayed meanwhile", queen.ErrUnresolvable)
	case results[0].Err != nil:
		return queen.JobChange{}, results[0].Err
	}
	change := queen.JobChange{Was: queen.JobDead, Changed: true, Job: queen.Job{
		Queue: dead.Queue, Group: dead.Group, Kind: dead.Kind, Paused: dead.Paused, State: queen.JobRetrying,
		ID: dead.ID, Partition: dead.Partition, PartitionID: dead.PartitionID, Offset: dead.Offset,
	}}
	if job, err := c.engine.Job(ctx, change.Job.Ref()); err == nil { // the replay has succeeded either way
		change.Job = job
	}
	return change, nil
}

// EndHolds is [Engine.EndHolds].
func (c Caller) EndHolds(ctx context.Context, group, queue, cursor string, cancel bool) (changed int, next string, err error) {
	if err := c.Require(SeekGroup, queue, group); err != nil {
		return 0, "", err
	}
	return c.engine.EndHolds(ctx, group, queue, cursor, cancel)
}

// PauseGroup is [Engine.PauseGroup].
func (c Caller) PauseGroup(ctx context.Context, group, queue string, paused bool) (changed bool, err error) {
	if err := c.Require(SeekGroup, queue, group); err != nil {
		return false, err
	}
	return c.engine.PauseGroup(ctx, group, queue, paused)
}

// ConvertGroup is [Engine.ConvertGroup].
func (c Caller) ConvertGroup(ctx context.Context, group, queue string, pause bool) (changed bool, err error) {
	if err := c.Require(SeekGroup, queue, group); err != nil {
		return false, err
	}
	return c.engine.ConvertGroup(ctx, group, queue, pause)
}
