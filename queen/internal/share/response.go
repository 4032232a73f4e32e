package share

import (
	"context"
	"errors"

	"queenmq/queen/queentype"
	"queenmq/store"
)

// responseLimit waits for response memory and returns how much of maxBytes a response may use.
// The caller charges the records once it has them, because reading them needs the budget too.
func (svc *RecordLocks) responseLimit(ctx context.Context, reservation *queentype.AnswerRoom, maxBytes int) (int, error) {
	n, err := svc.cfg.ResponseBudget.Reserve(ctx, reservation, max(maxBytes, 1))
	svc.cfg.ResponseBudget.Adjust(reservation, n, 0)
	return n, err
}

// deductFrom subtracts the granted records from a request's limits, and reports whether the request may take more.
func (g *granted) deductFrom(want *store.ShareWant) bool {
	want.Records -= g.records
	want.Bytes -= g.bytes
	want.First = want.First && g.records == 0
	return want.Records > 0 && want.Bytes > 0 && !g.lastAttempt
}

// databaseFailed reports whether err is a failure of PostgreSQL, which the request's other partitions would hit too.
func databaseFailed(err error) bool {
	return !queentype.IsUnreadable(err) &&
		(errors.Is(err, queentype.ErrUnavailable) || errors.Is(err, queentype.ErrOutcomeUnknown) || errors.Is(err, queentype.ErrStorageFull))
}
