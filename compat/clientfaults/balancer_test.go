//go:build clients

package clientfaults

import (
	"context"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/compat/testkit/proxy"
)

// The settings of cmd/queen/packaging/cluster/haproxy.cfg.
const (
	checkInterval  = time.Second
	checkTimeout   = 5 * time.Second
	connectTimeout = 2 * time.Second
	readyFailures  = 2
	liveFailures   = 10
)

// backend is a broker behind the load balancer.
type backend struct {
	kafka, http string
	ready, live atomic.Bool
}

func (b *backend) responds(ctx context.Context, path string) bool {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+b.http+path, nil)
	if err != nil {
		return false
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode == http.StatusOK
}

// watch sets up after one successful check, and clears it after limit failures in a row.
func (b *backend) watch(ctx context.Context, path string, limit int, up *atomic.Bool) {
	for failures := limit; pause(ctx, checkInterval); {
		failures++
		if b.responds(ctx, path) {
			failures = 0
		}
		up.Store(failures < limit)
	}
}

// startBalancer returns the address of a TCP load balancer that works like the reference cluster's.
// New connections go to the ready brokers in turn, or to the live brokers if none is ready. A failed
// check closes no connection.
func startBalancer(t *testing.T, backends []*backend) string {
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait)
	for _, b := range backends {
		wg.Go(func() { b.watch(t.Context(), "/readyz", readyFailures, &b.ready) })
		wg.Go(func() { b.watch(t.Context(), "/livez", liveFailures, &b.live) })
	}
	var connections atomic.Int64
	return listen(t, func(ctx context.Context, client net.Conn) {
		usable := slices.DeleteFunc(slices.Clone(backends), func(b *backend) bool { return !b.ready.Load() })
		if len(usable) == 0 {
			usable = slices.DeleteFunc(slices.Clone(backends), func(b *backend) bool { return !b.live.Load() })
		}
		first, dialer := int(connections.Add(1)), net.Dialer{Timeout: connectTimeout}
		for i := range usable {
			if server, err := dialer.DialContext(ctx, "tcp", usable[(first+i)%len(usable)].kafka); err == nil {
				proxy.Pipe(client, server)
				return
			}
		}
	})
}

// listen serves a free loopback port until the test ends, and returns its address.
func listen(t *testing.T, handle proxy.Handler) string {
	server, err := proxy.Listen(t.Context(), "tcp", "127.0.0.1:0", handle)
	must(t, err)
	t.Cleanup(func() { must(t, server.Close()) })
	return server.Addr().String()
}
