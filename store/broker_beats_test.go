//go:build long

package store_test

import (
	"testing"

	"github.com/google/uuid"

	"queenmq/store"
	"queenmq/store/storetest"
)

func TestHeartbeatsAreLoggedOnlyForThoseWhoNeedIt(t *testing.T) {
	t.Parallel()
	db, b := storetest.Isolated(t), broker()
	pool := storetest.Pool(t, db)
	if _, err := db.Register(t.Context(), b, 1, uuid.Nil); err != nil {
		t.Fatal(err)
	}
	for i, c := range []struct {
		change string
		logged int // the count in brokers after one more heartbeat
	}{
		{`SELECT`, 0},
		{`CREATE PUBLICATION p FOR TABLE cursors`, 0},
		{`ALTER PUBLICATION p ADD TABLE brokers`, 3},
		{`DROP PUBLICATION p; CREATE PUBLICATION p FOR ALL TABLES`, 4},
		{`DROP PUBLICATION p`, 4},
	} {
		exec(t, pool, c.change)
		if ok, err := db.Heartbeat(t.Context(), 1, b.Instance); !ok || err != nil {
			t.Fatal(c.change, ok, err)
		}
		logged, current := query[int](t, pool, `SELECT beats FROM brokers WHERE id = 1`), query[int](t, pool, `SELECT beats FROM current_brokers WHERE id = 1`)
		if logged != c.logged || current != i+1 {
			t.Errorf("%s: %d of %d heartbeats are logged, want %d of %d", c.change, logged, current, c.logged, i+1)
		}
	}
}

// A crash empties the unlogged tables, and leaves only the time of the registration.
func TestABrokerMayStillWriteAfterItsHeartbeatsAreLost(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	if _, err := db.Register(t.Context(), broker(), store.AnyBrokerID, uuid.Nil); err != nil {
		t.Fatal(err)
	}
	exec(t, storetest.Pool(t, db), `UPDATE brokers SET heartbeat_at = now() - interval '1 day'; DELETE FROM epoch_marker`)
	after := storetest.Open(t, db)
	if _, others, err := after.Registrations(t.Context(), uuid.New()); !others || err != nil {
		t.Errorf("other brokers: %v, %v", others, err)
	}
	if rows, err := after.RegisteredBrokers(t.Context()); err != nil || !rows[0].HeartbeatAt.Equal(rows[0].StartedAt) {
		t.Errorf("a guessed heartbeat passes for a real one: %+v, %v", rows, err)
	}
	if id, err := after.Register(t.Context(), broker(), 1, uuid.Nil); err != nil {
		t.Errorf("its id is not free: %d, %v", id, err)
	}
}
