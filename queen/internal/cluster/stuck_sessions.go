package cluster

import (
	"context"
	"errors"
	"time"

	"queenmq/store"
)

// stuckAfter is how long the store waits for a response by default.
const stuckAfter = 15 * time.Second

// EndStuckSessions frees the locks and snapshots that PostgreSQL holds for a frozen or unreachable broker. Every broker calls it,
// also a sole one, because a single connection can go silent.
func (b *Registry) EndStuckSessions(ctx context.Context) error {
	return b.endSessionsStuckFor(ctx, max(stuckAfter, b.callTimeout, b.db.Config().StatementTimeout))
}

func (b *Registry) endSessionsStuckFor(ctx context.Context, age time.Duration) error {
	pids, err := b.db.EndStuckSessions(ctx, age)
	if errors.Is(err, store.ErrDenied) {
		return nil
	}
	if len(pids) > 0 {
		b.log.Warn("ended database sessions that held locks for a frozen or unreachable broker", "pids", pids)
	}
	return err
}
