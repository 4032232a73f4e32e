package store

import (
	"context"
	"slices"
	"sync"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"queenmq/store/internal/failover"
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
	if slices.ContainsFunc(base.Fallbacks, func(f *pgconn.FallbackConfig) bool { return f.Host != base.Host || f.Port != base.Port }) {
		h.dialer = failover.NewDialer(base.DialFunc)
	}
	return h
}

// entries lists the URL's hosts. A host has two entries under sslmode=prefer. Their order must be
// kept, so that TLS is tried first.
func (h *hostOrder) entries() []*pgconn.FallbackConfig {
	return append([]*pgconn.FallbackConfig{{Host: h.base.Host, Port: h.base.Port, TLSConfig: h.base.TLSConfig}}, h.base.Fallbacks...)
}

// configOf returns a configuration that tries these entries.
func (h *hostOrder) configOf(entries []*pgconn.FallbackConfig) *pgx.ConnConfig {
	cc := h.base.Copy()
	cc.LookupFunc = h.lookup
	cc.Host, cc.Port, cc.TLSConfig, cc.Fallbacks = entries[0].Host, entries[0].Port, entries[0].TLSConfig, entries[1:]
	return cc
}

// config returns the configuration for the next connection.
func (h *hostOrder) config() *pgx.ConnConfig {
	var hosts, others []*pgconn.FallbackConfig
	for _, f := range h.entries() {
		if h.acceptedLast(f) {
			hosts = append(hosts, f)
		} else {
			others = append(others, f)
		}
	}
	cc := h.configOf(append(hosts, others...))
	if h.dialer != nil {
		cc.DialFunc = h.dialer.Dial
	}
	return cc
}

// others returns a configuration for each host that is not in use. It accepts a standby.
func (h *hostOrder) others() (configs []*pgx.ConnConfig) {
	byHost := map[pgconn.FallbackConfig][]*pgconn.FallbackConfig{}
	for _, f := range h.entries() {
		if host := (pgconn.FallbackConfig{Host: f.Host, Port: f.Port}); !h.acceptedLast(f) {
			byHost[host] = append(byHost[host], f)
		}
	}
	for _, entries := range byHost {
		cc := h.configOf(entries)
		cc.ValidateConnect = nil
		configs = append(configs, cc)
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
