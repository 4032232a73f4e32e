package sink

import (
	"cmp"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"queenmq/store/pgurl"
)

// skipUnusableHosts makes pgx pass over standbys and silent hosts. A single host gets more time, since it may be a busy pooler.
func skipUnusableHosts(cc *pgx.ConnConfig) {
	if len(pgurl.Hosts(cc)) > 1 {
		cc.ConnectTimeout = cmp.Or(cc.ConnectTimeout, pgurl.HostTimeout)
		cc.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite
	}
}

// rotateHosts moves the first host to the end. A former primary can go on accepting writes, so the sink would otherwise
// return to it after each failure.
func rotateHosts(cc *pgx.ConnConfig) {
	hosts := pgurl.Hosts(cc)
	pgurl.SetHosts(cc, append(hosts[1:], hosts[0])...)
}
