package store_test

import (
	"testing"

	"github.com/google/uuid"

	"queenmq/store"
	"queenmq/store/storetest"
)

func TestMissingStandbys(t *testing.T) {
	t.Parallel()
	f := func(want int, setting string, states ...string) {
		t.Helper()
		h := store.Health{SyncStandbyNames: setting}
		for _, s := range states {
			h.Standbys = append(h.Standbys, store.Standby{SyncState: s})
		}
		if got := h.MissingStandbys(); got != want {
			t.Errorf("%q with %q: %d missing, want %d", setting, states, got, want)
		}
	}
	f(0, "")
	f(1, "a, b", "async", "potential")
	f(0, "*", "sync")
	f(0, "a", "")
	f(1, "ANY 2 (a, b)", "quorum")
	f(0, "any 1 (a, b)", "quorum", "quorum")
	f(3, "3(a, b, c)")
}

func TestCopyDoesNotListTheBrokersOfItsSource(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	pool := storetest.Pool(t, db)
	b := broker()
	id, err := db.Register(t.Context(), b, store.AnyBrokerID, uuid.Nil)
	if err != nil {
		t.Fatal(err)
	}
	// A copy differs from its source in one of these columns.
	for _, change := range []string{"home = 0", "started_at = '-infinity'", "timeline = 0", "system_identifier = 0"} {
		exec(t, pool, "UPDATE cluster SET "+change)
		copied := storetest.Open(t, db)
		wantLive := func(want int) {
			t.Helper()
			exec(t, pool, `UPDATE brokers SET heartbeat_at = now() + interval '4 seconds', beats = (SELECT beats FROM current_brokers)`) // recent even on a slow machine
			if live, err := copied.LiveBrokers(t.Context()); err != nil || len(live) != want {
				t.Errorf("%s: %d live brokers, %v; want %d", change, len(live), err, want)
			}
		}
		wantLive(0)
		// After a restart or failover, the broker follows the database.
		if ok, err := copied.Heartbeat(t.Context(), id, b.Instance); err != nil || !ok {
			t.Fatal(ok, err)
		}
		wantLive(1)
	}
}
