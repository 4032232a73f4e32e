package deadletter

import (
	"context"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
)

// PurgeDeadLetters deletes all matching dead letters, ignoring Limit, and returns their
// number.
func (svc *Service) PurgeDeadLetters(ctx context.Context, q DeadQuery) (int, error) {
	f, err := svc.deadFilter(ctx, q)
	if err != nil {
		return 0, err
	}
	q.Limit, q.Skip = 0, 0
	for n := 0; ; {
		var ids []int64
		if q.TransactionID != nil {
			letters, _, err := svc.DeadLetters(ctx, q)
			if err != nil {
				return n, err
			}
			for _, l := range letters {
				ids = append(ids, l.ID)
			}
		} else {
			rows, _, err := svc.db.DeadLetters(ctx, f, DeadLettersMax, 0)
			if err != nil {
				return n, dbcall.Wrap("list dead letters", err)
			}
			for _, r := range rows {
				ids = append(ids, r.ID)
			}
		}
		if len(ids) == 0 {
			return n, svc.retrier.AwaitStandby(ctx)
		}
		deleted, err := svc.deleteLetters(ctx, ids)
		if err != nil {
			return n, dbcall.Wrap("purge dead letters", err)
		}
		n += deleted
	}
}

// deleteLetters deletes dead letters and returns their number.
func (svc *Service) deleteLetters(ctx context.Context, ids []int64) (n int, err error) {
	call := uuid.Must(uuid.NewV7())
	err = svc.retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		n, err = svc.db.DeleteDeadLetters(ctx, call, ids)
		return err
	})
	return n, err
}
