package groups

import (
	"context"

	"queenmq/queen/internal/dbcall"
	"queenmq/store"
)

// IdleGroups reports the groups that have stopped reading and keep completed messages from being
// deleted. If the search is slow it returns the previous report, which must not be modified.
func (svc *LagCounter) IdleGroups(ctx context.Context) (store.IdleGroups, error) {
	t, err := svc.idle.get(ctx, svc, func(ctx context.Context) (store.IdleGroups, error) {
		ctx, cancel := context.WithTimeout(ctx, idleTimeoutCalls*svc.cfg.CallTimeout)
		defer cancel()
		found, err := svc.db.IdleGroups(ctx)
		return found, dbcall.Wrap("find idle groups", err)
	})
	if err != nil {
		return store.IdleGroups{}, err
	}
	return t.result, nil
}

// idleTimeoutCalls is the timeout of a search, in timeouts of one SQL call.
const idleTimeoutCalls = 4
