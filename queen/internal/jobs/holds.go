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
	call := uuid.Must(uuid.NewV7())
	var results [][][2]int64 // the partition and offset of each job
	if err := svc.cfg.Retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		results, err = store.Query[[][2]int64](ctx, svc.cfg.DB, store.HoldsEndSQL, store.Args{
			{"call", call},
			{"queue", s.Queue},
			{"group", s.Group},
			{"cancel", cancel},
			{"partition", from[0]},
			{"before", from[1]},
			{"limit", holdsPerCommit},
		})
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
