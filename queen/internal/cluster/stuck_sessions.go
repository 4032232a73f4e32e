package cluster

import (
	"context"
	"time"

	"queenmq/store"
)

// stuckAfter is how long the store waits for a response by default.
const stuckAfter = 15 * time.Second

type stuckSessionsArgs struct{ AgeMS, DeadMS int64 }

var endStuckSessions = store.Query[stuckSessionsArgs, []int32]("stuck_sessions_end")

// EndStuckSessions frees the locks and snapshots that PostgreSQL holds for a frozen or unreachable broker. Every broker calls it,
// also a sole one, because a single connection can go silent.
func (b *Registry) EndStuckSessions(ctx context.Context) error {
	return b.endSessionsStuckFor(ctx, max(stuckAfter, b.callTimeout, b.db.Config().StatementTimeout))
}

func (b *Registry) endSessionsStuckFor(ctx context.Context, age time.Duration) error {
	rows, err := endStuckSessions(ctx, b.db, stuckSessionsArgs{AgeMS: age.Milliseconds(), DeadMS: store.BrokerDeadAfter.Milliseconds()})
	if len(rows) > 0 && len(rows[0]) > 0 {
		b.log.Warn("ended database sessions that held locks for a frozen or unreachable broker", "pids", rows[0])
	}
	return err
}
