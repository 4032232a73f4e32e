//go:build long

package e2e

import (
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/internal/suite"
	"queenmq/compat/testkit/proxy"
)

// balancer is a round-robin TCP load balancer in front of several brokers.
type balancer struct {
	*proxy.Server
	turn atomic.Int64

	mu sync.Mutex
	to []string
}

func newBalancer(t *testing.T) *balancer {
	t.Helper()
	b := &balancer{}
	b.Server = proxy.TCP(t, b.carry)
	t.Cleanup(func() { _ = b.Close() })
	return b
}

// carry forwards a connection to the next broker.
func (b *balancer) carry(ctx context.Context, nc net.Conn) {
	b.mu.Lock()
	to := b.to
	b.mu.Unlock()
	if len(to) == 0 {
		return
	}
	proxy.To("tcp", to[int(b.turn.Add(1))%len(to)], func(client, server net.Conn) {
		var both sync.WaitGroup
		both.Go(func() {
			_, _ = io.Copy(server, client)
			_ = server.(*net.TCPConn).CloseWrite()
		})
		proxy.Copy(client, server, nil)
		both.Wait()
	})(ctx, nc)
}

// asAdmin calls ask with a new admin client. An older client would keep trying a killed broker
// until its next metadata refresh.
func asAdmin(t *suite.T, ask func(*kadm.Client)) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(t.Seeds()...))
	t.Must(err, "new client")
	defer cl.Close()
	ask(kadm.NewClient(cl))
}
