// This file exposes internals to the tests in queen/internal/blackbox. Only tests may use it.

package deadletter

import (
	"context"

	"queenmq/queen/internal/httptxn"
	"queenmq/queen/queentype"
)

func (svc *Service) Replay(ctx context.Context, l queentype.DeadLetter) (queentype.Pushed, error) {
	return (&replay{Service: svc, done: map[int64]outcome{}}).letter(ctx, &l)
}

func (svc *Service) Transactions() *httptxn.Service { return svc.transactions }
