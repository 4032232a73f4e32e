package jobs

import (
	"context"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
)

// PurgeDeadLetters deletes all matching dead letters, ignoring Limit, and returns their
// number.
func (svc *DeadLetterQueue) PurgeDeadLetters(ctx context.Context, q queentype.DeadQuery) (int, error) {
	s, err := svc.scanFrom(ctx, q, replayCursor{})
	if err != nil {
		return 0, err
	}
	n := 0
	for !s.done {
		ids, err := s.nextIDs(ctx)
		if err != nil {
			return n, err
		}
		if len(ids) == 0 {
			continue
		}
		deleted, err := svc.deleteLetters(ctx, ids)
		if err != nil {
			return n, dbcall.Wrap("purge dead letters", err)
		}
		n += deleted
	}
	return n, svc.retrier.AwaitStandby(ctx)
}

// deleteLetters deletes dead letters and returns their number.
func (svc *DeadLetterQueue) deleteLetters(ctx context.Context, ids []int64) (n int, err error) {
	call := uuid.Must(uuid.NewV7())
	err = svc.retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		n, err = svc.db.DeleteDeadLetters(ctx, call, ids)
		return err
	})
	return n, err
}
