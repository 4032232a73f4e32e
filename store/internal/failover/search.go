package failover

import (
	"context"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	pollEvery      = 100 * time.Millisecond
	reconnectAfter = 500 * time.Millisecond
)

// Search keeps a connection to each host and polls it, until promoted is true for one or ctx ends.
// It returns the remote address of that host.
func Search(ctx context.Context, hosts []*pgx.ConnConfig, promoted func(context.Context, *pgx.Conn) (bool, error)) (address string, found bool) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var first sync.Once
	var wg sync.WaitGroup
	for _, host := range hosts {
		wg.Go(func() {
			for ctx.Err() == nil {
				if at, ok := poll(ctx, host, promoted); ok {
					first.Do(func() { address, found = at, true })
					stop()
				}
				sleep(ctx, reconnectAfter)
			}
		})
	}
	wg.Wait()
	return address, found
}

// poll returns when the host has been promoted, or its connection fails.
func poll(ctx context.Context, host *pgx.ConnConfig, promoted func(context.Context, *pgx.Conn) (bool, error)) (address string, found bool) {
	conn, err := pgx.ConnectConfig(ctx, host)
	if err != nil {
		return "", false
	}
	defer conn.Close(ctx)
	for ; err == nil; sleep(ctx, pollEvery) {
		query, cancel := context.WithTimeout(ctx, host.ConnectTimeout)
		found, err = promoted(query, conn)
		if cancel(); found {
			return conn.PgConn().Conn().RemoteAddr().String(), true
		}
	}
	return "", false
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
