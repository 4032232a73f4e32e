package jobs

import (
	"cmp"
	"context"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/task"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// A group notices that a message is gone when it tries to deliver it. That never happens to a held job, and late to
// a delayed one. Its key would wait, and no list would show it. So the brokers look for those jobs, and cancel them.

const (
	checkEvery = 5 * time.Second
	checkPage  = 100 // jobs per check
)

// Task cancels such jobs whose messages are gone, in the partitions that mine accepts.
func (svc *Control) Task(mine func(partition int64) bool) task.Task {
	var after store.JobKey
	round := func(ctx context.Context) (err error) {
		after, err = svc.checkRemoved(ctx, after, mine)
		return err
	}
	return task.Task{Name: "removed_jobs", Every: checkEvery, Round: round, MidPass: func() bool { return after != store.JobKey{} }}
}

// checkRemoved checks a page of jobs. It returns the last one, or zero at the end.
func (svc *Control) checkRemoved(ctx context.Context, after store.JobKey, mine func(partition int64) bool) (last store.JobKey, _ error) {
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.Retrier.CallTimeout)
	defer cancel()
	epoch := svc.cfg.DB.Incarnation().Epoch
	jobs, err := svc.cfg.DB.UnsureJobs(ctx, after, checkPage)
	for _, j := range jobs {
		if mine(j.Partition) {
			err = cmp.Or(err, svc.endIfGone(ctx, j, epoch))
		}
		if ctx.Err() != nil {
			return j, err
		}
	}
	if len(jobs) == checkPage {
		last = jobs[checkPage-1]
	}
	return last, err
}

// endIfGone does nothing once the database epoch has changed, since the offset may then be given to another message.
func (svc *Control) endIfGone(ctx context.Context, j store.JobKey, epoch int32) error {
	k := store.ShareKey{Partition: j.Partition, Group: j.Group}
	found, err := svc.messagesAt(ctx, k, []int64{j.Offset})
	if err != nil || len(found) > 0 || epoch != svc.cfg.DB.Incarnation().Epoch {
		return err
	}
	defer svc.cfg.OnResume(j.Group)
	was, err := svc.cfg.DB.CancelJob(ctx, uuid.Must(uuid.NewV7()), k, j.Offset, nil) // the next pass repeats a failed call
	if was == string(queentype.JobFinished) {                                        // it was deleted while its cursor was locked, so the partition still waits
		_, err = svc.cfg.DB.RetryJob(ctx, uuid.Must(uuid.NewV7()), k, j.Offset)
	}
	return err
}
