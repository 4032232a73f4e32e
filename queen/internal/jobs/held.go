package jobs

import (
	"cmp"
	"context"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/delay"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// A group notices that a message is gone when it tries to deliver it, which never happens to a held job. Such a
// job would stop its key for good, and no list would show it. So the brokers look for those jobs, and cancel them.

const (
	heldCheckEvery = 5 * time.Second
	heldPage       = 100 // jobs per check
)

type heldJob struct {
	Partition int64
	Group     string
	Offset    int64
}

type heldQuery struct {
	Partition int64
	Group     string
	Offset    int64
	Limit     int
}

var heldUnsure = store.Query[heldQuery, heldJob]("jobs_held_unsure")

// Run ends the holds of jobs whose messages are gone, in the partitions that mine accepts, until ctx ends.
func (svc *Service) Run(ctx context.Context, mine func(partition int64) bool) {
	logError := dbcall.ErrorLogger(svc.cfg.Log, "check held jobs")
	var after heldJob
	for {
		delay.Sleep(ctx, heldCheckEvery)
		if ctx.Err() != nil {
			return
		}
		if svc.cfg.DB.FeatureLevel() < store.FeatureKeyOrder {
			continue
		}
		var err error
		after, err = svc.checkHeld(ctx, after, mine)
		if err != nil && ctx.Err() == nil {
			logError(err)
		}
	}
}

// checkHeld checks a page of held jobs. It returns the last one, or zero at the end.
func (svc *Service) checkHeld(ctx context.Context, after heldJob, mine func(partition int64) bool) (last heldJob, _ error) {
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.Retrier.CallTimeout)
	defer cancel()
	jobs, err := heldUnsure(ctx, svc.cfg.DB, heldQuery{after.Partition, after.Group, after.Offset, heldPage})
	for _, j := range jobs {
		if mine(j.Partition) {
			err = cmp.Or(err, svc.endIfGone(ctx, j))
		}
		if ctx.Err() != nil {
			return j, err
		}
	}
	if len(jobs) == heldPage {
		last = jobs[heldPage-1]
	}
	return last, err
}

func (svc *Service) endIfGone(ctx context.Context, j heldJob) error {
	k := store.ShareKey{Partition: j.Partition, Group: j.Group}
	found, err := svc.messagesAt(ctx, k, []int64{j.Offset})
	if err != nil || len(found) > 0 {
		return err
	}
	defer svc.cfg.OnResume(j.Group)
	was, err := svc.cfg.DB.CancelJob(ctx, uuid.Must(uuid.NewV7()), k, j.Offset, nil) // the next pass repeats a failed call
	if was == string(queentype.JobFinished) {                                        // it was deleted while its cursor was locked, so the partition still waits
		_, err = svc.cfg.DB.RetryJob(ctx, uuid.Must(uuid.NewV7()), k, j.Offset)
	}
	return err
}
