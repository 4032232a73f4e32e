package jobs

import (
	"context"
	"time"

	"queenmq/store"
)

// warningsTimeout limits how long a response or a page waits for its warnings.
const warningsTimeout = 2 * time.Second

type warningsQuery struct{ Queue int64 }

var workerWarnings = store.Query[warningsQuery, store.WorkerWarning]("worker_warnings")

// Holder lets the engine offer WorkerWarnings without exporting a method. The engine embeds it under an unexported alias.
type Holder struct{ held *Service }

// Hold returns the Holder of svc.
func Hold(svc *Service) Holder { return Holder{svc} }

func (h Holder) jobService() *Service { return h.held }

// Of returns an engine's Service, or nil for an application's own engine.
func Of(engine any) *Service {
	if holder, ok := engine.(interface{ jobService() *Service }); ok {
		return holder.jobService()
	}
	return nil
}

// WorkerWarnings returns the warnings of a queue, or for 0 the first of all queues. It returns none if they cannot be read.
func (svc *Service) WorkerWarnings(ctx context.Context, queue int64) []store.WorkerWarning {
	if svc == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, warningsTimeout)
	defer cancel()
	rows, _ := workerWarnings(ctx, svc.cfg.DB, warningsQuery{queue}) // the store logs a failure
	return rows
}
