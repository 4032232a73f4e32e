package store

import (
	"context"
	"slices"
	"sync"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"queenmq/store/internal/failover"
	"queenmq/store/pgurl"
)

// hostOrder makes new connections start at the host that accepted the last one. After a
// failover, each would otherwise wait for an old primary that does not respond, or go back
// to one that has returned and is still writable.
type hostOrder struct {
	base   *pgx.ConnConfig
	dialer *failover.Dialer // nil if the URL has one host

	mu       sync.Mutex          // guards the fields below
	resolved map[string][]string // the IP addresses of each host, from its latest lookup
	last     string              // the remote address of the last connection
}

func newHostOrder(base *pgx.ConnConfig) *hostOrder {
	h := &hostOrder{base: base, resolved: map[string][]string{}}
	if len(pgurl.Hosts(base)) > 1 {
		h.dialer = failover.NewDialer(base.DialFunc)
	}
	return h
}

// configOf returns a configuration that tries these hosts.
func (h *hostOrder) configOf(hosts ...pgurl.Host) *pgx.ConnConfig {
	cc := h.base.Copy()
	cc.LookupFunc = h.lookup
	pgurl.SetHosts(cc, hosts...)
	return cc
}

// config returns the configuration for the next connection.
func (h *hostOrder) config() *pgx.ConnConfig {
	var hosts, others []pgurl.Host
	for _, host := range pgurl.Hosts(h.base) {
		if h.acceptedLast(host[0]) {
			hosts = append(hosts, host)
		} else {
			others = append(others, host)
		}
	}
	cc := h.configOf(append(hosts, others...)...)
	if h.dialer != nil {
		cc.DialFunc = h.dialer.Dial
	}
	return cc
}

// others returns a configuration for each host that is not in use. It accepts a standby.
func (h *hostOrder) others() (configs []*pgx.ConnConfig) {
	for _, host := range pgurl.Hosts(h.base) {
		if !h.acceptedLast(host[0]) {
			cc := h.configOf(host)
			cc.ValidateConnect = nil
			configs = append(configs, cc)
		}
	}
	return configs
}

// moveTo is startAt after a failover. It also ends the calls that wait for another host.
func (h *hostOrder) moveTo(address string) {
	h.startAt(address)
	if h.dialer != nil {
		h.dialer.Abandon(address)
	}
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
