package doctor

import (
	"cmp"
	"context"
	"fmt"

	"queenmq/store"
)

// raiseLimit says how to raise a connection limit, by its scope.
var raiseLimit = map[string]string{
	"server":   "raise max_connections and restart PostgreSQL",
	"role":     "raise the limit with ALTER ROLE ... CONNECTION LIMIT",
	"database": "raise the limit with ALTER DATABASE ... CONNECTION LIMIT",
}

func checkConnections(_ context.Context, f *facts, r *report) {
	skipped := r.skipIfDenied(f, store.SourceSessions)
	if skipped {
		return
	}
	limit := cmp.Or(f.db.TightestLimit, store.ConnectionLimit{Scope: "server", Max: f.db.ConnectionsMax, Used: f.db.Connections})
	each, brokers := f.db.BrokerConnections, max(1, len(f.db.Brokers))
	left := max(limit.Max-(limit.Used-1), 0) // one is this command's
	detail := fmt.Sprintf("%d of %d left for the %s; a broker uses up to %d", left, limit.Max, limit.Scope, each)
	if brokers > 1 {
		detail += fmt.Sprintf(", and %d are running", brokers)
	}
	if f.db.Pooled {
		detail += fmt.Sprintf("; the pooler's pool_size is not visible and should be at least %d", brokers*each+store.SpareConns)
	}
	fix := raiseLimit[limit.Scope]
	switch {
	case limit.Max < brokers*store.MinConns:
		r.fail(detail, fmt.Sprintf("%s: each broker needs %d", fix, store.MinConns))
	case left == 0:
		r.fail(detail, fix+", or close other clients")
	case limit.Max < brokers*each:
		fits := max(store.MinConns, (limit.Max-store.SpareConns)/brokers)
		r.warn(detail, fmt.Sprintf("set --database-max-connections=%d, or %s", fits, fix))
	case left < store.SpareConns, len(f.db.Brokers) == 0 && left < each:
		r.warn(detail, fix+", or close other clients")
	}
	r.otherwiseOK("%s", detail)
}
