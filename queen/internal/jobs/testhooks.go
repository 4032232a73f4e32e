package jobs

import "context"

// Manual stops the tasks' work, and returns functions that run one round of the sweep and of the purge. It is for tests.
func (svc *Receipts) Manual() (sweepOnce, purgeOnce func(context.Context) error) {
	svc.manual.Store(true)
	own := &Receipts{cfg: svc.cfg, completed: svc.completed}
	own.cfg.Active = func() bool { return true }
	return (&sweep{Receipts: own}).round, func(ctx context.Context) error { return (&purge{Receipts: own}).round(ctx) }
}
