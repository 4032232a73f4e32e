package failover

import (
	"context"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/store/delay"
)

const (
	pollEvery      = 100 * time.Millisecond
	reconnectAfter = 500 * time.Millisecond
)

// Check returns a server's timeline if it has been promoted, and otherwise 0.
type Check func(context.Context, *pgx.Conn) (timeline int64, _ error)

// Search keeps a connection to each host and polls it, until one has been promoted. It returns that
// host's remote address and timeline, or the timeline 0 if ctx ends first.
func Search(ctx context.Context, hosts []*pgx.ConnConfig, check Check) (address string, timeline int64) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var first sync.Once
	var wg sync.WaitGroup
	for _, host := range hosts {
		wg.Go(func() {
			for ctx.Err() == nil {
				if at, found := poll(ctx, host, check); found > 0 {
					first.Do(func() { address, timeline = at, found })
					stop()
				}
				delay.Sleep(ctx, reconnectAfter)
			}
		})
	}
	wg.Wait()
	return address, timeline
}

// poll returns when the host has been promoted, or its connection fails.
func poll(ctx context.Context, host *pgx.ConnConfig, check Check) (address string, timeline int64) {
	conn, err := pgx.ConnectConfig(ctx, host)
	if err != nil {
		return "", 0
	}
	defer conn.Close(ctx)
	for err == nil {
		query, cancel := context.WithTimeout(ctx, host.ConnectTimeout)
		timeline, err = check(query, conn)
		cancel()
		if err == nil && timeline > 0 {
			return conn.PgConn().Conn().RemoteAddr().String(), timeline
		}
		delay.Sleep(ctx, pollEvery) // if ctx has ended, the next check fails
	}
	return "", 0
}
