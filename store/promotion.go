package store

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/store/internal/failover"
)

const (
	// stallLimit is how long the primary may make no progress before the other hosts are
	// polled. It exceeds the interval of a broker's heartbeats.
	stallLimit = 2 * time.Second
	stallCheck = 250 * time.Millisecond
)

// followPromotions runs until ctx ends. While the primary is stalled, it polls the URL's other hosts
// and moves to one that has been promoted. A primary that is only slow keeps its connections.
func (db *DB) followPromotions(ctx context.Context, hosts *hostOrder) {
	var known Incarnation
	for db.awaitStall(ctx, true) {
		if now := db.Incarnation(); now.Epoch != known.Epoch {
			known = now
		}
		search, stop := context.WithCancel(ctx)
		db.background.Go(func() {
			db.awaitStall(search, false)
			stop()
		})
		address, timeline := failover.Search(search, hosts.others(), func(ctx context.Context, conn *pgx.Conn) (later int64, err error) {
			args := promotedSQL.bind(namedArgs{{"system_id", known.SystemID}, {"timeline", known.Timeline}})
			err = conn.QueryRow(ctx, promotedSQL.text, append([]any{pgx.QueryExecModeExec}, args...)...).Scan(&later)
			return later, err
		})
		stop()
		if timeline > 0 {
			db.cfg.Log.Warn("the database does not respond, and another of its hosts has been promoted; moving there", "host", address)
			known.Timeline = timeline // so that two former primaries cannot take turns
			hosts.moveTo(address)
		}
	}
}

// stalled reports whether the primary is silent, or commits no heartbeat. A former primary can keep
// serving reads while its commits wait for a standby that has left.
func (db *DB) stalled() bool {
	since := db.unconfirmedSince.Load()
	return since != nil && time.Since(*since) > stallLimit || db.pool.Silent(stallLimit)
}

// awaitStall waits until the primary is stalled, or until it no longer is. It returns false if ctx ends.
func (db *DB) awaitStall(ctx context.Context, stalled bool) bool {
	tick := time.NewTicker(stallCheck)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return false
		case <-tick.C:
			if db.stalled() == stalled {
				return true
			}
		}
	}
}
