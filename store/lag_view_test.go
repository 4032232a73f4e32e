package store_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"queenmq/store/storetest"
)

// An application's session has PostgreSQL's default settings, under which the planner ran for each queue and statement.
func TestLagViewKeepsItsPlansInAnApplicationsSession(t *testing.T) {
	t.Parallel()
	const queues = 20
	ctx, db := t.Context(), storetest.Isolated(t)
	exec(t, storetest.Pool(t, db), `SELECT partitions_ensure('q' || n, '{a}') FROM generate_series(1, $1::integer) n`, queues)
	cfg, err := pgx.ParseConfig(db.Config().URL)
	if err != nil {
		t.Fatal(err)
	}
	plans := 0
	cfg.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) {
		if n.Message == "PLANNER STATISTICS" {
			plans++
		}
	}
	conn, err := pgx.ConnectConfig(ctx, cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(ctx)
	view := `TABLE ` + pgx.Identifier{db.Config().Schema, "consumer_lag"}.Sanitize()
	_, err = conn.Exec(ctx, `SET client_min_messages = log; SET log_planner_stats = on`)
	// consumer_lag_rows plans its call of group_lag for each queue.
	const most = queues + 5
	// The first reading makes the plans. Autovacuum, or a burst of DDL in any database of the server, discards them,
	// so a later one may have to make them again.
	for range 50 {
		if err != nil || 0 < plans && plans <= most {
			break
		}
		plans = 0
		_, err = conn.Exec(ctx, view)
	}
	if err != nil || plans == 0 || plans > most {
		t.Errorf("%d plans for %d queues: %v", plans, queues, err)
	}
}
