package sink

import (
	"cmp"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// hostTimeout limits the attempt at one of several hosts, unless the URL has a connect_timeout.
const hostTimeout = 5 * time.Second

// secondHost returns its index in cc.Fallbacks, or -1 if the URL has one host. A host has two entries under sslmode=prefer.
func secondHost(cc *pgx.ConnConfig) int {
	return slices.IndexFunc(cc.Fallbacks, func(f *pgconn.FallbackConfig) bool { return f.Host != cc.Host || f.Port != cc.Port })
}

// skipUnusableHosts makes pgx pass over standbys and silent hosts. A single host gets more time, since it may be a busy pooler.
func skipUnusableHosts(cc *pgx.ConnConfig) {
	if secondHost(cc) >= 0 {
		cc.ConnectTimeout = cmp.Or(cc.ConnectTimeout, hostTimeout)
		cc.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite
	}
}

// rotateHosts moves the first host to the end. A former primary can go on accepting writes, so the sink would otherwise
// return to it after each failure.
func rotateHosts(cc *pgx.ConnConfig) {
	n := secondHost(cc)
	if n < 0 {
		return
	}
	first, second := &pgconn.FallbackConfig{Host: cc.Host, Port: cc.Port, TLSConfig: cc.TLSConfig}, cc.Fallbacks[n]
	cc.Host, cc.Port, cc.TLSConfig = second.Host, second.Port, second.TLSConfig
	cc.Fallbacks = slices.Concat(cc.Fallbacks[n+1:], []*pgconn.FallbackConfig{first}, cc.Fallbacks[:n])
}
