//go:build long

package store_test

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"queenmq/compat/testkit/proxy"
	"queenmq/store/storetest"
)

// tcpHost is a loopback port that forwards to PostgreSQL while it is up, and hangs up otherwise.
type tcpHost struct {
	port     int
	up       atomic.Bool
	attempts atomic.Int32
}

func newTCPHost(t *testing.T, server *pgconn.Config) *tcpHost {
	t.Helper()
	h := &tcpHost{}
	network, address := pgconn.NetworkAddress(server.Host, server.Port)
	h.port = proxy.TCP(t, func(ctx context.Context, client net.Conn) {
		h.attempts.Add(1)
		if h.up.Load() {
			proxy.To(network, address, proxy.Pipe)(ctx, client)
		}
	}).Addr().(*net.TCPAddr).Port
	return h
}

func TestNewConnectionsStartAtTheHostInUse(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"127.0.0.1", "localhost"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cfg := storetest.IsolatedConfig(t)
			server, err := pgconn.ParseConfig(cfg.URL)
			if err != nil {
				t.Fatal(err)
			}
			first, second := newTCPHost(t, server), newTCPHost(t, server)
			second.up.Store(true)
			cfg.URL += fmt.Sprintf(" host=%s,%[1]s port=%d,%d sslmode=prefer", name, first.port, second.port)
			db := storetest.OpenConfig(t, cfg.WithoutSearch())
			reconnect := func(when string, used, unused *tcpHost) {
				t.Helper()
				before := used.attempts.Load()
				var skipped int32
				if unused != nil {
					skipped = unused.attempts.Load()
				}
				db.Reconnect()
				if _, err := db.Marks(t.Context(), []int64{1}); err != nil {
					t.Fatalf("%s: %v", when, err)
				}
				if used.attempts.Load() == before || unused != nil && unused.attempts.Load() != skipped {
					t.Errorf("%s: the connection started at the wrong host", when)
				}
			}
			reconnect("while the first host is down", second, first)
			first.up.Store(true)
			reconnect("after the first host has returned", second, first)
			second.up.Store(false)
			reconnect("when the second host fails", first, nil)
			reconnect("after that failover", first, second)
		})
	}
}
