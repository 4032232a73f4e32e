//go:build long

package storage_test

import (
	"testing"

	"github.com/google/uuid"

	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// awaitAllSlots runs rounds until e owns every slot. One is enough unless a heartbeat is late.
func awaitAllSlots(t *testing.T, e *enginetest.Broker, before func()) {
	t.Helper()
	poll.Until(t, "it owns all slots", func() bool {
		before()
		if err := e.Brokers.Round(t.Context()); err != nil {
			t.Fatal(err)
		}
		return len(e.OwnedSlots()) == store.GroupSlots
	})
}

func TestEngineWithoutAnAddressCoordinatesOnlyWithoutBrokers(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db, func(c *queen.Config) { c.Broker = queentype.BrokerConfig{ID: -1} })
	awaitAllSlots(t, e, func() {})
	b := enginetest.Open(t, storetest.Open(t, db), func(c *queen.Config) {
		c.Broker = queentype.BrokerConfig{ID: -1, Endpoints: &store.Endpoints{Listeners: map[string]store.Address{"SSL": {Host: "b.test", Port: 1}}}}
	})
	awaitAllSlots(t, b, func() {})
	enginetest.PushOne(t, e, "q", "1")
	if sole, err := b.Brokers.SoleBroker(t.Context()); err != nil || sole != (store.Registrations{}) {
		t.Errorf("the broker takes itself for the only writer: %+v, %v", sole, err)
	}
	if err := b.Resign(t.Context()); err != nil {
		t.Fatal(err)
	}
	awaitAllSlots(t, e, func() {})
}

func TestABrokerTakesTheSlotsOfAnEngineWithoutAnAddress(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	old := store.BrokerRow{Instance: uuid.New()}
	register := func() {
		if _, err := db.Register(t.Context(), old, 70, uuid.Nil); err != nil {
			t.Fatal(err)
		}
	}
	register()
	if n, err := db.AssignSlots(t.Context(), old.Instance, map[int]uuid.UUID{0: old.Instance}); n != 1 || err != nil {
		t.Fatalf("an engine on its own got %d slots: %v", n, err)
	}
	b := enginetest.Open(t, storetest.Open(t, db))
	awaitAllSlots(t, b, register) // the old engine stays alive and hands nothing over
}
