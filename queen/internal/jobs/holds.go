package jobs

import (
	"context"
	"fmt"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/store"
)

// holdsPerCommit limits the jobs of one call of EndHolds, and so the time for which workers wait for its locks.
const holdsPerCommit = 100

// holdsQuery holds the parameters of holds_end.
type holdsQuery struct {
	Call              uuid.UUID
	Queue             int64
	Group             string
	Cancel            bool
	Partition, Before int64
	Limit             int
}

// endHolds returns the partition and offset of each job.
var endHolds = store.Query[holdsQuery, [][2]int64]("holds_end")

// EndHolds retries up to 100 of a group's held jobs in one commit, or with cancel cancels them. Start with an empty cursor, and
// pass next until it is empty. That takes each job once, and never a job that was waiting behind one.
func (svc *Control) EndHolds(ctx context.Context, group, queue, cursor string, cancel bool) (changed int, next string, _ error) {
	from, err := parseCursor(cursor)
	if err != nil {
		return 0, "", err
	}
	s, err := svc.open(ctx, group, queue)
	if err != nil {
		return 0, "", err
	}
	if cancel {
		if err := s.requireBrokerDelivery("seek the group past the messages instead"); err != nil {
			return 0, "", err
		}
	}
	defer svc.cfg.OnResume(s.Group) // also after an unknown outcome
	q := holdsQuery{Call: uuid.Must(uuid.NewV7()), Queue: s.Queue, Group: s.Group, Cancel: cancel, Partition: from[0], Before: from[1], Limit: holdsPerCommit}
	var results [][][2]int64
	if err := svc.cfg.Retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		results, err = endHolds(ctx, svc.cfg.DB, q)
		return err
	}); err != nil {
		return 0, "", dbcall.Wrap("retry or cancel held jobs", err)
	}
	jobs := results[0]
	if n := len(jobs); n == holdsPerCommit {
		next = fmt.Sprintf(cursorFormat, jobs[n-1][0], jobs[n-1][1])
	}
	return len(jobs), next, nil
}
