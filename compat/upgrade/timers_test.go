//go:build release

package upgrade

import (
	"testing"

	"queenmq/compat/broker"
	"queenmq/compat/testkit/poll"
)

// Release 0.2.0 had SQL privileges, but no timers from SQL.
func TestGrantsOfAnOlderReleaseCoverTimers(t *testing.T) {
	t.Parallel()
	db := externalDatabase(t)
	check(t, db.migrate(t, releases[1].binary))
	db.exec(t, `CREATE ROLE shop; CREATE ROLE watcher; CREATE ROLE narrow; SELECT grant_push('shop'), grant_monitor('watcher');
		GRANT USAGE ON SCHEMA queen TO narrow; GRANT EXECUTE ON FUNCTION push_bytes TO narrow`)
	check(t, db.migrate(t, currentBinary))
	equal(t, "roles that may cancel", db.column(t, `SELECT r FROM unnest('{shop,watcher,narrow}'::text[]) r
		WHERE has_function_privilege(r, 'cancel_timer(text, text)', 'EXECUTE')`), "[shop]")
	db.exec(t, `SET ROLE watcher; TABLE timer_info; SET ROLE narrow; SELECT push_bytes('other', '1', 7);
		SET ROLE shop; SELECT schedule('other', 1, '1', now()), cancel_timer('other', 1); RESET ROLE`)
}

func TestMessagesThatOnlyAReleaseAcceptsFailVisibly(t *testing.T) {
	forEachRelease(t, testMessagesThatOnlyAReleaseAcceptsFailVisibly)
}

func testMessagesThatOnlyAReleaseAcceptsFailVisibly(t *testing.T, r release) {
	if r.featureLevel < 4 {
		t.Skip("this release has no timers from SQL")
	}
	if r.featureLevel > 4 {
		t.Skip("this release refuses such messages too")
	}
	db := externalDatabase(t)
	check(t, db.migrate(t, r.binary))
	db.exec(t, `CREATE ROLE early; CREATE ROLE limited; GRANT early TO limited; SELECT grant_push('early');
		SELECT push('wide', '1', headers => h), schedule('wide', 'k', '1', now(), headers => h)
		  FROM (SELECT jsonb_object_agg(n, '') FROM generate_series(1, 50000) n) x(h);
		SELECT push('__consumer_offsets', '1'), schedule('q', 'k', '"timer"', now());
		-- So many timers get their index from the concurrent build.
		SELECT schedule('later', n, to_json(repeat('x', 1000)), '2099-01-01') FROM generate_series(1, 10000) n`)

	current := start(t, currentBinary, broker.Config{DatabaseURL: db.url})
	poll.Until(t, "the failures, and the other timer", func() bool {
		return len(db.column(t, `SELECT queue FROM outbox_failed UNION ALL SELECT queue FROM timer_info WHERE last_error LIKE '%headers%'`)) == 3 &&
			len(db.column(t, `SELECT queue FROM timer_info WHERE queue = 'q'`)) == 0
	})
	equal(t, "records", current.consume(t, "q", "%s"), `["timer"]`)
	equal(t, "the index", db.column(t, `SELECT indisvalid::text FROM pg_index WHERE indexrelid = 'timers_queue_due'::regclass`), "[true]")
	equal(t, "grants", db.column(t, `SELECT grantee || ':' || queue_prefix FROM push_grants()`), "[early:]")
	db.exec(t, `SELECT grant_push('limited', 'p'); SET ROLE limited; SELECT push('q', '1'); RESET ROLE`) // as a member of early
}
