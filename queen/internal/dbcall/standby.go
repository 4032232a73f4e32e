package dbcall

import (
	"context"
)

// AwaitStandby returns once PostgreSQL's synchronous standby, if there is one, has every
// commit that was visible before the call. Reads can see commits that are not replicated
// yet, so call it before responding to a write with "already done" or "not found" from a
// read alone. The Engine's own write methods do so themselves.
func (r *Retrier) AwaitStandby(ctx context.Context) error {
	ctx, cancel := r.Attempt(ctx)
	defer cancel()
	return Wrap("wait for the standby", r.DB.AwaitStandby(ctx))
}
