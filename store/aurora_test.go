//go:build release

package store_test

import (
	"errors"
	"testing"

	"queenmq/store"
	"queenmq/store/storetest"
)

func TestAuroraNeedsNoFullPageWrites(t *testing.T) {
	t.Parallel()
	s := storetest.NewServer(t, "full_page_writes=off")
	if err := store.Migrate(t.Context(), store.Config{URL: s.URL}); !errors.Is(err, store.ErrUnsafeDatabase) {
		t.Fatalf("another server: %v", err)
	}
	exec(t, poolIn(t, s.URL, "public"), `CREATE FUNCTION aurora_version() RETURNS text RETURN '15.4.0'`)
	db := storetest.OpenConfig(t, s.Config(t, nil))
	b := broker()
	id, err := db.Register(t.Context(), b, store.AnyBrokerID, b.Instance)
	if err != nil {
		t.Fatal(err)
	}
	pool := storetest.Pool(t, db)
	if !query[bool](t, pool, `WITH h(beats, safe) AS (`+store.StatementText("broker_heartbeat")+`) SELECT safe FROM h`, id, b.Instance) {
		t.Error("a heartbeat takes the server for unsafe")
	}
	if d, err := store.Diagnose(t.Context(), db.Config()); err != nil || d.Settings["full_page_writes"] != "on" {
		t.Errorf("Diagnose: %+v, %v", d, err)
	}
}
