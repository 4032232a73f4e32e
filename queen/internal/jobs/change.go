package jobs

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

const canceling = "canceling a job"

// RetryJob makes a job that waits for a retry due now. It does not replay a dead letter.
func (svc *Control) RetryJob(ctx context.Context, ref queentype.JobRef) (queentype.JobChange, error) {
	s, job, err := svc.find(ctx, ref)
	if err != nil {
		return queentype.JobChange{}, err
	}
	c, err := s.change(ctx, job, func(ctx context.Context, call uuid.UUID, k store.ShareKey) (string, error) {
		return svc.cfg.DB.RetryJob(ctx, call, k, job.Offset)
	})
	c.Changed = c.Was == queentype.JobRetrying || c.Was == queentype.JobHeld
	c.Note = retryNote(&c)
	return c, dbcall.Wrap("retry a job", err)
}

func retryNote(c *queentype.JobChange) string {
	switch {
	case c.Changed && c.Job.Paused:
		return "the job is due, but its group is paused; to resume it, run: " + queentype.ResumeGroupCommand(c.Job.Group, c.Job.Queue)
	case c.Job.Behind != nil:
		return fmt.Sprintf("the job waits for the job %.80q, which is %s", c.Job.Behind.ID, c.Job.Behind.State)
	case c.Changed:
		return ""
	case c.Was == queentype.JobFinished:
		return "the job has finished; to run it again, push it with a new id"
	case c.Was == queentype.JobWaiting:
		return "the job is waiting for its turn, and has no retry delay of its own"
	}
	return "the job is " + string(c.Was)
}

// CancelJob makes a group skip an unfinished job. If it is running, its lease keeps its other messages.
func (svc *Control) CancelJob(ctx context.Context, ref queentype.JobRef) (queentype.JobChange, error) {
	s, job, err := svc.find(ctx, ref)
	if err != nil {
		return queentype.JobChange{}, err
	}
	if err := s.requireBrokerDelivery("seek the group past the message instead"); err != nil {
		return queentype.JobChange{}, err
	}
	if !unfinished(job.State) { // the write would create the group, or fix its position before its start
		if err := s.addDetails(ctx, &job); err != nil {
			return queentype.JobChange{}, dbcall.Wrap("read jobs", err)
		}
		c := canceled(queentype.JobChange{Job: job, Was: job.State})
		if note := svc.timerNote(ctx, &ref); note != nil {
			c.Note += "; " + note.Error()
		}
		return c, svc.cfg.Retrier.AwaitStandby(ctx)
	}
	note, err := s.subscribeToCancel(ctx)
	if err != nil {
		return queentype.JobChange{}, err
	}
	c, err := s.change(ctx, job, func(ctx context.Context, call uuid.UUID, k store.ShareKey) (string, error) {
		return svc.cfg.DB.CancelJob(ctx, call, k, job.Offset, job.ID)
	})
	if errors.Is(err, store.ErrTooManyAcked) {
		return c, fmt.Errorf("%w: %d messages of partition %q are already canceled or completed ahead of the group; let it catch up, or seek past them",
			queentype.ErrPolicy, store.AckedMax, job.Partition)
	}
	c.Note = note
	return canceled(c), s.writeError(canceling, err)
}

// subscribeToCancel creates the subscription that a cancellation needs. It returns a note if that has created the group.
func (s *scope) subscribeToCancel(ctx context.Context) (note string, _ error) {
	if s.Kind == "" && !s.Offsets {
		note = "the queue had no group, so the default group was created to skip the job. Workers that name a group will still run it; if yours do, run: " +
			queentype.DeleteGroupCommand("", s.queue.Name())
	}
	return note, s.subscribe(ctx)
}

// canceled completes the result of Cancel.
func canceled(c queentype.JobChange) queentype.JobChange {
	c.Changed = unfinished(c.Was)
	switch j := &c.Job; c.Was {
	case queentype.JobFinished:
		c.Note = "the job had already finished"
	case queentype.JobDead:
		c.Note = "the job is a dead letter, and does not run unless it is replayed"
		if j.DeadLetterID != 0 {
			c.Note += "; to delete it, run: " + queentype.Command("dlq purge", []string{j.Queue}, slices.Concat(queentype.Flag("letter", fmt.Sprint(j.DeadLetterID)), []string{"--yes"}))
		}
	case queentype.JobWaiting, queentype.JobRunning, queentype.JobRetrying, queentype.JobHeld:
	}
	return c
}

// change runs a write that returns the job's earlier state, and describes the job again.
func (s *scope) change(ctx context.Context, job queentype.Job, write func(context.Context, uuid.UUID, store.ShareKey) (string, error)) (c queentype.JobChange, err error) {
	p, err := s.cfg.Catalog.PartitionByName(ctx, job.Queue, job.Partition)
	if err != nil {
		return c, err
	}
	call, k := uuid.Must(uuid.NewV7()), s.in(job.PartitionID)
	err = s.cfg.Retrier.UntilKnown(ctx, func(ctx context.Context) error {
		was, err := write(ctx, call, k)
		c.Was = queentype.JobState(was)
		return err
	})
	s.cfg.Shares.Invalidate(k) // also after an unknown outcome
	s.cfg.OnChange(s.Group, p)
	if err != nil {
		return c, err
	}
	// The write has committed, so a failure from here on must not look like a refusal.
	err = s.cfg.Retrier.UntilKnown(ctx, func(ctx context.Context) error {
		rows, err := s.cfg.DB.JobStates(ctx, k, []int64{job.Offset})
		if err == nil {
			c.Job = s.job(place{job.PartitionID, job.Partition}, &rows[0], &queentype.StoredMessage{TransactionID: job.ID, Key: job.Key, CreatedAt: job.CreatedAt})
			err = s.addDetails(ctx, &c.Job)
		}
		if err != nil {
			return fmt.Errorf("%w: %v", store.ErrOutcomeUnknown, err) //nolint:errorlint // the cause must not match as a refusal
		}
		return nil
	})
	return c, err
}

const pausing = "pausing a group"

// PauseGroup pauses or resumes an HTTP group or a share group in a queue, and reports whether that changed
// it. A paused group gets no messages at any broker. Its leases continue.
func (svc *Control) PauseGroup(ctx context.Context, group, queue string, paused bool) (changed bool, err error) {
	s, err := svc.open(ctx, group, queue)
	if err != nil {
		return false, err
	}
	if paused {
		if err := s.requireBrokerDelivery("stop them, or pause their partitions in the client"); err != nil {
			return false, err
		}
		if err := s.subscribe(ctx); err != nil {
			return false, err
		}
	} else if s.Kind == "" {
		return false, dbcall.Wrap("resume a group", svc.cfg.Retrier.AwaitStandby(ctx))
	}
	call := uuid.Must(uuid.NewV7())
	err = svc.cfg.Retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		changed, err = svc.cfg.DB.PauseGroup(ctx, call, s.GroupQueue, paused)
		return err
	})
	if !paused {
		svc.cfg.OnResume(s.Group) // also after an unknown outcome
	}
	return changed, s.writeError(pausing, err)
}
