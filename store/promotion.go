package store

import (
	"context"
	_ "embed"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/store/internal/failover"
)

//go:embed query/cluster/promoted.sql
var promotedSQL string

const (
	// silenceLimit is how long calls may wait without any response before the other hosts are
	// polled. It exceeds the interval of a broker's heartbeats.
	silenceLimit = 2 * time.Second
	silenceCheck = 250 * time.Millisecond
)

// followPromotions runs until ctx ends. While the primary is silent, it polls the URL's other hosts
// and moves to one that has been promoted. A primary that is only slow keeps its connections.
func (db *DB) followPromotions(ctx context.Context, hosts *hostOrder) {
	for db.awaitSilence(ctx, true) {
		search, stop := context.WithCancel(ctx)
		db.background.Go(func() {
			db.awaitSilence(search, false)
			stop()
		})
		address, found := failover.Search(search, hosts.others(), db.isPromoted)
		if stop(); found {
			db.cfg.Log.Warn("the database does not respond, and another of its hosts has been promoted; moving there", "host", address)
			hosts.moveTo(address)
		}
	}
}

// awaitSilence waits until the primary is silent, or until it no longer is. It returns false if ctx ends.
func (db *DB) awaitSilence(ctx context.Context, silent bool) bool {
	tick := time.NewTicker(silenceCheck)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return false
		case <-tick.C:
			if db.pool.Silent(silenceLimit) == silent {
				return true
			}
		}
	}
}

func (db *DB) isPromoted(ctx context.Context, conn *pgx.Conn) (promoted bool, err error) {
	known := db.Incarnation()
	err = conn.QueryRow(ctx, promotedSQL, pgx.QueryExecModeExec, known.SystemID, known.Timeline).Scan(&promoted)
	return promoted, err
}
