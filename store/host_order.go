package store

import (
	"context"
	"slices"
	"sync"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// hostOrder makes new connections start at the host that accepted the last one. After a
// failover, each would otherwise wait for an old primary that does not respond, or go back
// to one that has returned and is still writable.
type hostOrder struct {
	base *pgx.ConnConfig

	mu       sync.Mutex          // guards the fields below
	resolved map[string][]string // the IP addresses of each host, from its latest lookup
	last     string              // the remote address of the last connection
}

func newHostOrder(base *pgx.ConnConfig) *hostOrder {
	return &hostOrder{base: base, resolved: map[string][]string{}}
}

// config returns the configuration for the next connection.
func (h *hostOrder) config() *pgx.ConnConfig {
	cc := h.base.Copy()
	cc.LookupFunc = h.lookup
	// A host has two entries under sslmode=prefer. Their order is kept, so TLS is tried first.
	var hosts, others []*pgconn.FallbackConfig
	for _, f := range append([]*pgconn.FallbackConfig{{Host: cc.Host, Port: cc.Port, TLSConfig: cc.TLSConfig}}, cc.Fallbacks...) {
		if h.acceptedLast(f) {
			hosts = append(hosts, f)
		} else {
			others = append(others, f)
		}
	}
	hosts = append(hosts, others...)
	cc.Host, cc.Port, cc.TLSConfig, cc.Fallbacks = hosts[0].Host, hosts[0].Port, hosts[0].TLSConfig, hosts[1:]
	return cc
}

// startAt puts the host with this remote address first. An empty address restores the URL's order.
func (h *hostOrder) startAt(address string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.last = address
}

func (h *hostOrder) acceptedLast(f *pgconn.FallbackConfig) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	isLast := func(host string) bool {
		_, address := pgconn.NetworkAddress(host, f.Port)
		return address == h.last
	}
	return isLast(f.Host) || slices.ContainsFunc(h.resolved[f.Host], isLast)
}

func (h *hostOrder) lookup(ctx context.Context, host string) ([]string, error) {
	ips, err := h.base.LookupFunc(ctx, host)
	if err == nil {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.resolved[host] = ips
	}
	return ips, err
}
