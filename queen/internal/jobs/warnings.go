package jobs

import (
	"context"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/store"
)

// warningsTimeout limits how long a response or a page waits for its warnings.
const warningsTimeout = 2 * time.Second

type warningsQuery struct{ Queue int64 }

var workerWarnings = store.Query[warningsQuery, store.WorkerWarning]("worker_warnings")

// WorkerWarnings returns the warnings of a queue, or for 0 the first of all queues.
func (svc *Service) WorkerWarnings(ctx context.Context, queue int64) ([]store.WorkerWarning, error) {
	ctx, cancel := context.WithTimeout(ctx, warningsTimeout)
	defer cancel()
	rows, err := workerWarnings(ctx, svc.cfg.DB, warningsQuery{queue})
	return rows, dbcall.Wrap("check the workers", err)
}
