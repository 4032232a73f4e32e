//go:build release

package store_test

import (
	"fmt"
	"testing"

	"queenmq/store"
	"queenmq/store/storetest"
)

func TestADumpWithoutPrivilegesGrantsNothing(t *testing.T) {
	t.Parallel()
	server := storetest.NewServer(t)
	server.Config(t, func(c *store.Config) { c.Schema = "queen" })
	grants{t, server.URL}.as("postgres")(`CREATE ROLE shop LOGIN; CREATE ROLE anyone LOGIN; CREATE ROLE monitor LOGIN; CREATE ROLE worker LOGIN;
		SELECT queen.grant_push('shop', 'shop_'), queen.grant_push('anyone', 'old_')`, "")
	cfg, _ := loadDump(t, server, "restored", server.Run(t, nil, "pg_dump", "--no-privileges", "-n", "queen"))
	g := grants{t, cfg.URL}
	g.as("postgres")(`SELECT queen.grant_push('shop', 'shop_'), queen.grant_push('anyone'), queen.grant_monitor('monitor'), queen.grant_complete('worker', 'shop_')`, "")

	g.wantQueues("postgres", "", "q", "")
	g.wantQueues("anyone", "", "q", "")
	g.wantQueues("shop", "", "shop_a", "q old_a")
	g.wantQueues("monitor", "", "", "q shop_a")
	g.wantQueues("worker", "", "", "q shop_a")
	g.wantQueues("postgres", "SET ROLE monitor", "", "q")
	for _, call := range []string{"outbox_retry(1)", "outbox_discard(1)", "consumer_lag_rows(1)"} {
		g.as("anyone")("SELECT queen."+call, "that of PUBLIC does not count")
	}
	g.as("monitor")(`SELECT queen.consumer_lag_rows(1)`, "")

	// complete makes this check once it has found the lease.
	const check = `SET search_path = queen; SELECT prefix_check('complete', 'complete_prefix_any()', 'complete_needs_prefix()', 'complete', '%s')`
	g.as("worker")(fmt.Sprintf(check, "shop_a"), "")
	g.as("worker")(fmt.Sprintf(check, "q"), "may not complete")
	g.as("anyone")(fmt.Sprintf(check, "q"), "that of PUBLIC does not count")
}
