package jobs

import "context"

// Rounds returns functions that run one round of the sweep and of the purge, also at a broker that does not have that duty. It is for tests.
func (svc *Receipts) Rounds() (sweepOnce, purgeOnce func(context.Context) error) {
	own := &Receipts{cfg: svc.cfg, completed: svc.completed}
	own.cfg.Active = func() bool { return true }
	return (&sweep{Receipts: own}).round, func(ctx context.Context) error { return (&purge{Receipts: own}).round(ctx) }
}

// PurgeResults runs one round of the task that deletes old results.
func (svc *Receipts) PurgeResults(ctx context.Context) error {
	own := &Receipts{cfg: svc.cfg}
	own.cfg.Active = func() bool { return true }
	return own.purgeResults(ctx)
}

// Waiting returns the number of requests that wait for a job's end.
func (svc *Control) Waiting() int {
	svc.waits.mu.Lock()
	defer svc.waits.mu.Unlock()
	return svc.waits.requests
}
