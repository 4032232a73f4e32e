package kafkatxn

import (
	"cmp"
	"context"
	"errors"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/task"
	"queenmq/queen/queentype"
	"queenmq/store"
)

const (
	timeoutCheckEvery = time.Second
	expiryCheckEvery  = 10 * time.Minute
)

// Tasks abort overdue transactions and expire unused ids. Every broker runs them.
func (svc *TxnCoordinator) Tasks() []task.Task {
	return []task.Task{
		{Name: "transaction_timeouts", Every: timeoutCheckEvery, Round: svc.abortOverdue},
		{Name: "transaction_ids", Every: max(timeoutCheckEvery, min(expiryCheckEvery, svc.cfg.IDExpiry)), Round: svc.expireIDs},
	}
}

// abortOverdue updates the gauges and aborts overdue transactions. It continues past a
// failure and returns the first error.
func (svc *TxnCoordinator) abortOverdue(ctx context.Context) error {
	open, err := svc.db.OpenTxns(ctx, pageRows)
	if err != nil {
		return err
	}
	svc.metrics.open.Set(float64(open.Count))
	svc.metrics.oldest.Set(open.OldestSeconds)
	var failed error
	for _, id := range open.Overdue {
		row, err := svc.find(ctx, string(id))
		if err != nil {
			return err
		}
		if row.State != store.TxnOngoing || row.Age < row.Timeout {
			continue // it ended since the list was read
		}
		_, err = svc.apply(ctx, row, forcedAbort(row, timedOut))
		switch {
		case err == nil:
			svc.cfg.Log.Info("transaction timed out and was aborted", "transactional_id", row.ID, "timeout", row.Timeout)
		case !errors.Is(err, queentype.ErrTxnChanged):
			failed = cmp.Or(failed, err)
		}
	}
	return failed
}

func (svc *TxnCoordinator) expireIDs(ctx context.Context) error {
	after := ""
	return dbcall.RepeatStep(ctx, func() (more bool, err error) {
		after, err = svc.db.ExpireTxnIDs(ctx, after, pageRows, svc.cfg.IDExpiry)
		if err != nil {
			return false, err
		}
		copied, err := svc.db.ExpireMirrorTransactions(ctx, pageRows, svc.cfg.IDExpiry)
		return after != "" || copied == pageRows, err
	})
}
