//go:build long

package store_test

import (
	"fmt"
	"strings"
	"testing"

	"queenmq/store"
	"queenmq/store/storetest"
)

// grants is a server of its own, because roles belong to the whole server. The schema is queen,
// and its owner is no superuser.
type grants struct {
	*testing.T
	url string
}

// as opens a session of a role. Its function checks that SQL fails with a text, or succeeds if that is empty.
func (g grants) as(role string) func(sql, failure string) {
	session := outboxSession(g.T, g.url+" user="+role)
	return func(sql, failure string) {
		g.Helper()
		if err := session(sql); (err == nil) != (failure == "") || !strings.Contains(fmt.Sprint(err), failure) {
			g.Errorf("%s: %s: error %v, want %q", role, sql, err, failure)
		}
	}
}

// wantQueues checks every function that grant_push allows, for the queues that a role may use and some that it may not.
func (g grants) wantQueues(role, setUp, allowed, denied string) {
	g.Helper()
	want := g.as(role)
	want(setUp, "")
	for _, call := range []string{
		`push('%s', '1')`, `push('%s', '1'::json)`, `push('%s', '1'::jsonb, 7)`, `push_bytes('%s', '1')`, `schedule('%s', 'k', '1', now())`,
		`schedule('%s', 1, '1'::json, now())`, `schedule('%s', 'k', '1'::jsonb, now())`, `schedule_bytes('%s', 'k', '1', now())`,
		`cancel_timer('%s', 'k')`, `cancel_timer('%s', 1)`,
	} {
		for queue := range strings.FieldsSeq(allowed) {
			want("SELECT queen."+fmt.Sprintf(call, queue), "")
		}
		for queue := range strings.FieldsSeq(denied) {
			want("SELECT queen."+fmt.Sprintf(call, queue), "SQLSTATE 42501")
		}
	}
}

func TestGrantPushWithAPrefix(t *testing.T) {
	t.Parallel()
	server := storetest.NewServer(t)
	g := grants{t, server.URL}
	root := g.as("postgres")
	for role := range strings.FieldsSeq("boss shop billing anyone member other plain caller late defaulted") {
		root("CREATE ROLE "+role+" LOGIN", "")
	}
	root(`GRANT CREATE ON DATABASE postgres TO boss; GRANT CREATE ON SCHEMA public TO boss;
		CREATE ROLE switcher LOGIN NOINHERIT; GRANT shop, billing TO member, switcher; GRANT other TO shop`, "")
	server.Config(t, func(c *store.Config) { c.URL, c.Schema = c.URL+" user=boss", "queen" })
	boss := g.as("boss")
	boss(`ALTER DEFAULT PRIVILEGES GRANT EXECUTE ON FUNCTIONS TO defaulted;
		SELECT queen.grant_push('shop', 'shop_'), queen.grant_push('anyone'), queen.grant_push('defaulted', 'é''%');
		GRANT USAGE ON SCHEMA queen TO plain; GRANT EXECUTE ON FUNCTION queen.push(text, text, text, text, text, jsonb) TO plain;
		CREATE FUNCTION public.publish() RETURNS void LANGUAGE sql SECURITY DEFINER AS $$SELECT queen.push('audit', '1')$$`, "")
	root(`SELECT queen.grant_push('billing', 'bill')`, "")

	// The prefix is literal, and follows membership and SET ROLE.
	g.wantQueues("shop", "", "shop_ shop_orders", "shop shopXorders SHOP_a a_shop_ bills")
	g.as("shop")(`SELECT queen.push('bills', '1')`, `role shop may not write to queue "bills": its queue prefixes are ["shop_"]`)
	g.wantQueues("defaulted", "", "é''%a", "é''a shop_a bills")
	g.wantQueues("member", "", "shop_a bills", "q")
	g.wantQueues("member", "SET ROLE shop", "shop_a", "bills")
	g.wantQueues("switcher", "", "", "shop_a bills")
	g.wantQueues("switcher", "SET ROLE billing", "bills", "shop_a")
	g.wantQueues("postgres", "SET ROLE shop", "shop_a", "bills")

	// Roles without a prefix are not affected.
	g.wantQueues("anyone", "", "q", "")
	g.wantQueues("boss", "", "q", "")
	g.as("plain")(`SELECT queen.push('q', '1')`, "")
	g.as("caller")(`SELECT public.publish()`, "")
	root(`SET ROLE caller; SELECT public.publish(); RESET ROLE`, "")

	// A function with its owner's rights does not take a session beyond its prefixes.
	const own = `CREATE FUNCTION pg_temp.own() RETURNS void LANGUAGE sql SECURITY DEFINER AS $$SELECT queen.push('q', '1')$$;`
	g.as("shop")(own+`SET ROLE other; SELECT pg_temp.own()`, "may not write")
	g.as("switcher")(`SET ROLE shop;`+own+`RESET ROLE; SELECT pg_temp.own()`, "the roles that login switcher can assume")
	g.as("shop")(`SELECT queen.grant_push('shop')`, "permission denied")
	g.as("shop")(`SELECT queen.grant_push('shop', 'q')`, "permission denied")

	// Nor does an index expression, which ANALYZE and autovacuum evaluate in a superuser's session.
	root(`CREATE SCHEMA shop AUTHORIZATION shop`, "")
	g.as("shop")(`CREATE TABLE shop.t AS SELECT 1 AS i;
		CREATE FUNCTION shop.effect() RETURNS void LANGUAGE plpgsql AS $$BEGIN END$$;
		CREATE FUNCTION shop.f(i int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$BEGIN PERFORM shop.effect(); RETURN i; END$$;
		CREATE INDEX ON shop.t (shop.f(i));
		CREATE OR REPLACE FUNCTION shop.effect() RETURNS void LANGUAGE plpgsql AS $$BEGIN PERFORM queen.cancel_timer('q', 'k'); END$$`, "")
	root(`ANALYZE shop.t`, "maintenance command")
	root(`REINDEX TABLE shop.t`, "maintenance command")
	g.as("shop")(`DROP SCHEMA shop CASCADE`, "")

	// A snapshot that is older than the grant does not hide the prefix.
	late := g.as("late")
	late(`BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1`, "")
	boss(`SELECT queen.grant_push('late', 'late')`, "")
	late(`SELECT pg_advisory_xact_lock(1) FROM pg_roles LIMIT 1`, "") // a new table lock makes the session notice the grant
	late(`SELECT queen.push('q', '1')`, "may not write")
	late(`ROLLBACK`, "")

	boss(`SELECT queen.grant_push('shop', NULL)`, "queue_prefix must")
	boss(`SELECT queen.grant_push('boss', 'b')`, "cannot limit role boss")

	// A second grant replaces the first.
	boss(`SELECT queen.grant_push('anyone', 'shop_'), queen.grant_push('late'), queen.grant_push('billing', 'invoice')`, "")
	g.wantQueues("anyone", "", "shop_a", "q")
	g.wantQueues("late", "", "q", "")
	g.wantQueues("billing", "", "invoices", "bills")

	// The grants survive a new name and a dump.
	root(`ALTER ROLE anyone RENAME TO renamed`, "")
	server.Run(t, nil, "createdb", "restored")
	server.Run(t, server.Run(t, nil, "pg_dump", "-Fc", "-n", "queen"), "pg_restore", "--no-owner", "--exit-on-error", "-d", "restored")
	restored := grants{t, server.URL + " dbname=restored"}
	restored.wantQueues("renamed", "", "shop_a", "q")
	restored.wantQueues("late", "", "q", "")

	// After a revoke, the members lose that prefix and keep the others.
	root(`CREATE FUNCTION public.relay(q text) RETURNS void SECURITY DEFINER LANGUAGE sql AS $$SELECT queen.push(q, '1')$$`, "")
	g.as("billing")(`SELECT public.relay('q')`, "may not write")
	boss(`SELECT queen.revoke_push('billing')`, "")
	g.as("billing")(`SELECT public.relay('q')`, "may not write")
	g.wantQueues("billing", "", "", "invoices q")
	g.wantQueues("member", "", "shop_a", "invoices")
	boss(`SELECT queen.grant_push('billing', 'bill'); REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA queen FROM shop`, "")
	g.wantQueues("member", "", "bills", "shop_a")
	const want = "billing=bill defaulted=é'% late= renamed=shop_"
	if got := server.Run(t, nil, "psql", "-Atc", `SELECT string_agg(grantee || '=' || queue_prefix, ' ') FROM queen.push_grants()`); string(got) != want+"\n" {
		t.Errorf("grants: %s, want %s", got, want)
	}
}
