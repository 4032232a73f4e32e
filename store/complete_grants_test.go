//go:build long

package store_test

import (
	"fmt"
	"strings"
	"testing"

	"queenmq/store"
	"queenmq/store/storetest"
)

func TestGrantComplete(t *testing.T) {
	t.Parallel()
	server := storetest.NewServer(t)
	g := grants{t, server.URL}
	root := g.as("postgres")
	for role := range strings.FieldsSeq("boss shop anyone pusher defaulted") {
		root("CREATE ROLE "+role+" LOGIN", "")
	}
	root(`GRANT CREATE ON DATABASE postgres TO boss; ALTER DEFAULT PRIVILEGES FOR ROLE boss GRANT EXECUTE ON FUNCTIONS TO defaulted`, "")
	db := storetest.OpenConfig(t, server.Config(t, func(c *store.Config) { c.URL, c.Schema = c.URL+" user=boss", "queen" }))
	const lease = "01900000-0000-7000-8000-000000000001"
	partition := map[string]int64{"shop_a": partitions(t, db, "shop_a", 1)[0], "bills": partitions(t, db, "bills", 1)[0]}
	boss := g.as("boss")
	boss(`INSERT INTO queen.cursors (partition_id, group_name, next_offset, kafka, committed_at, lease_id, lease_end, lease_until)
		SELECT id, 'g', 0, false, now(), '`+lease+`', 0, 'infinity' FROM queen.log_partitions;
		INSERT INTO queen.leases SELECT '`+lease+`', 'g', array_agg(id), 1, 'infinity' FROM queen.log_partitions;
		SELECT queen.grant_complete('shop', 'shop_'), queen.grant_push('shop', 'bill'), queen.grant_complete('anyone'), queen.grant_push('pusher');
		GRANT USAGE ON SCHEMA queen TO defaulted`, "")
	want := func(g grants, role, queue, failure string) {
		t.Helper()
		for _, call := range []string{"complete('%s', %d, 0)", "complete('%s', %d, 0, '[1]')", "complete_batch('%s', '{%d}', '{0}')"} {
			session := g.as(role)
			session("BEGIN; SELECT queen."+fmt.Sprintf(call, lease, partition[queue]), failure)
			session("ROLLBACK", "")
		}
		g.as(role)(fmt.Sprintf(`BEGIN; SELECT queen.sink_ack('%s', '[{"partition": %d, "first": 0, "last": 0}]'); ROLLBACK`, lease, partition[queue]),
			strings.Replace(failure, "function complete", "function sink_ack", 1))
	}
	want(g, "shop", "shop_a", "")
	want(g, "shop", "bills", `role shop may not complete the jobs of queue "bills": its queue prefixes are ["shop_"]`)
	want(g, "anyone", "bills", "")
	want(g, "boss", "bills", "")
	want(g, "pusher", "bills", "permission denied for function complete")
	want(g, "defaulted", "bills", "permission denied for function complete")
	g.as("shop")(fmt.Sprintf("SELECT queen.complete_batch('%s', '{%d, %d}', '{0, 0}')", lease, partition["shop_a"], partition["bills"]), "may not complete")

	// The grants are independent, and give no other access.
	g.wantQueues("shop", "", "bills", "shop_a")
	g.wantQueues("anyone", "", "", "bills")
	for _, sql := range []string{"queen.grant_complete('shop')", "queen.revoke_complete('anyone')", "FROM queen.job_receipts", "FROM queen.job_results", "queen.receipts_void(1, 'g', 0)"} {
		g.as("shop")("SELECT "+sql, "permission denied")
	}
	g.as("shop")("SET search_path = queen; SELECT receipts_insert('{}', '1s')", "permission denied")

	server.Run(t, nil, "createdb", "restored")
	server.Run(t, server.Run(t, nil, "pg_dump", "-Fc", "-n", "queen"), "pg_restore", "--no-owner", "--exit-on-error", "-d", "restored")
	restored := grants{t, server.URL + " dbname=restored"}
	want(restored, "shop", "shop_a", "")
	want(restored, "shop", "bills", "may not complete")

	list := func() string {
		return string(server.Run(t, nil, "psql", "-Atc", `SELECT string_agg(grantee || '=' || queue_prefix, ' ') FROM queen.complete_grants()`))
	}
	boss(`SELECT queen.grant_complete(NULL)`, "grantee must name a role")
	before := list()
	boss(`SELECT queen.revoke_complete('shop'), queen.grant_complete('anyone', 'bill')`, "")
	want(g, "shop", "shop_a", "permission denied")
	boss(`DO $$BEGIN ASSERT has_function_privilege('shop', 'queen.complete_needs_prefix()', 'EXECUTE'), 'shop is no longer limited'; END$$`, "")
	want(g, "anyone", "shop_a", "may not complete")
	g.wantQueues("shop", "", "bills", "")
	if after := list(); before != "anyone= shop=shop_\n" || after != "anyone=bill\n" {
		t.Errorf("the grants are %q, and then %q", before, after)
	}
}
