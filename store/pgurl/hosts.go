package pgurl

import (
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// HostTimeout limits an attempt to reach one host, unless the connection string has a connect_timeout.
const HostTimeout = 3 * time.Second

// Host holds the attempts to connect to one host and port. Under sslmode=prefer there are two, and the one with TLS is first.
type Host []*pgconn.FallbackConfig

// Hosts lists the hosts of cc in the order in which pgx tries them.
func Hosts(cc *pgx.ConnConfig) []Host {
	hosts := []Host{{{Host: cc.Host, Port: cc.Port, TLSConfig: cc.TLSConfig}}}
	for _, f := range cc.Fallbacks {
		if last := &hosts[len(hosts)-1]; f.Host == (*last)[0].Host && f.Port == (*last)[0].Port {
			*last = append(*last, f)
		} else {
			hosts = append(hosts, Host{f})
		}
	}
	return hosts
}

// SetHosts makes cc try these hosts, in this order. There must be at least one.
func SetHosts(cc *pgx.ConnConfig, hosts ...Host) {
	attempts := slices.Concat(hosts...)
	cc.Host, cc.Port, cc.TLSConfig, cc.Fallbacks = attempts[0].Host, attempts[0].Port, attempts[0].TLSConfig, attempts[1:]
}
