//go:build long

package store_test

import (
	"testing"

	"queenmq/store"
	"queenmq/store/storetest"
)

func TestTheUpgradeGrantsTheDefaultGroupToTheReadersOfATopic(t *testing.T) {
	t.Parallel()
	cfg := store.Config{URL: storetest.NewServer(t, "fsync=off").URL, Schema: "queen", UnsafeDatabase: true}
	pool := poolIn(t, cfg.URL, cfg.Schema)
	migrateToVersion(t, cfg, pool, 80) // release 0.7.0
	exec(t, pool, `INSERT INTO acls (kind, pattern, name, principal, host, operation, allow) VALUES
		(2, 3, 'q', 'User:reader', '192.0.2.1', 3, true), (2, 3, 'q', 'User:reader', '192.0.2.1', 2, true),
		(2, 4, 'q', 'Role:prefix', '*', 2, true), (2, 3, '*', 'User:every', '*', 3, true),
		(2, 3, 'q', 'User:writer', '*', 4, true), (2, 3, 'q', 'User:denied', '*', 3, false),
		(2, 3, 'q', 'User:browser', '*', 3, true), (3, 3, '__QUEUE_MODE__:q', 'User:browser', '*', 3, false)`)
	if err := store.Migrate(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}
	const want = "Role:prefix * 4 __QUEUE_MODE__:q 3, User:every * 4 __QUEUE_MODE__: 3, User:reader 192.0.2.1 3 __QUEUE_MODE__:q 3"
	got := query[string](t, pool, `SELECT string_agg(concat_ws(' ', principal, host, pattern, name, operation), ', ' ORDER BY principal) FROM acls WHERE kind = 3 AND allow`)
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
