package store_test

import (
	"reflect"
	"testing"

	"github.com/google/uuid"

	"queenmq/store"
	"queenmq/store/storetest"
)

func TestOlderBrokersAreNamedByTheirRelease(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ version, function, want string }{
		{"1bac6ca", "append_1", "0.1.0"},
		{"devel", "append_1", "0.1.0"},
		{"c8842a8f8", "feature_level=3", "0.2.0"},
		{"devel", "feature_level=3", "0.2.0"},
		{"", "feature_level=3", "0.2.0"},
		{"c8842a8-dirty", "feature_level=3", "c8842a8-dirty"},
		{"v7-acme", "feature_level=3", "v7-acme"},
		{"1", "append_1", "1"},
		{"devel", "feature_level=4", "devel"},
		{"0.3.0", "feature_level=4", "0.3.0"},
	} {
		if got := (store.BrokerRow{Version: c.version, Functions: []string{c.function}}).Release(); got != c.want {
			t.Errorf("version %q with %s is shown as %q, want %q", c.version, c.function, got, c.want)
		}
	}
}

func TestEndpointsAreSharedWithReleasedBrokers(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	pool, b := storetest.Pool(t, db), broker()
	b.Endpoints = &store.Endpoints{Listeners: map[string]store.Address{"TLS": {Host: "::1", Port: 9}}, PeerKey: "k", HTTPNeedsLogin: true, Forwarding: "1"}
	want := func(what string, want *store.Endpoints) store.BrokerRow {
		t.Helper()
		live, err := db.LiveBrokers(t.Context())
		for err == nil && len(live) == 0 { // the machine stalled
			exec(t, pool, `UPDATE brokers SET heartbeat_at = now()`)
			live, err = db.LiveBrokers(t.Context())
		}
		if err != nil {
			t.Fatal(err)
		} else if !reflect.DeepEqual(live[0].Endpoints, want) {
			t.Errorf("%s: %+v, want %+v", what, live[0].Endpoints, want)
		}
		return live[0]
	}
	register := func() {
		t.Helper()
		if _, err := db.Register(t.Context(), b, 1, uuid.Nil); err != nil {
			t.Fatal(err)
		}
		want("after registering", b.Endpoints)
		exec(t, pool, store.Statement("broker_forwarding"),
			store.Bind("broker_forwarding", store.NamedArgs{{Name: "id", Value: 1}, {Name: "instance", Value: b.Instance}, {Name: "busy", Value: true}, {Name: "unreachable", Value: []int32{2, 3}}})...)
	}
	busy := *b.Endpoints
	busy.Busy, busy.Unreachable = true, []int32{2, 3}

	register()
	exec(t, pool, `UPDATE brokers SET functions = '{}'`)
	want("the named columns alone", &busy)
	register()
	exec(t, pool, `DELETE FROM broker_endpoints`)
	if row := want("the entries alone", &busy); !row.EnforcesAccess() || !row.EnforcesDisabledUsers() || !row.SupportsOutbox() {
		t.Errorf("a released broker misses a capability in %q", row.Functions)
	}
	register()
	if err := db.Unregister(t.Context(), 1, b.Instance); err != nil || query[int](t, pool, `SELECT count(*) FROM broker_endpoints`) != 0 {
		t.Errorf("Unregister left the endpoints: %v", err)
	}
	register()
	exec(t, pool, `UPDATE brokers SET instance = gen_random_uuid(), functions = '{}'`)
	want("after a released broker took the id", nil)
}
