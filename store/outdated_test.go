package store_test

import (
	"errors"
	"testing"

	"queenmq/store"
	"queenmq/store/storetest"
)

func TestRefusedConnectionAlsoStopsTheOpenOnes(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	write, _, _ := db.Pools()
	held, err := write.Acquire(t.Context()) // so that the read needs a new connection
	if err != nil {
		t.Fatal(err)
	}
	if _, err := storetest.Pool(t, db).Exec(t.Context(), "UPDATE cluster SET min_schema_version = 9999"); err != nil {
		t.Error(err)
	}
	if _, err := db.Marks(t.Context(), []int64{1}); !errors.Is(err, store.ErrNewerSchema) {
		t.Errorf("the new connection: %v", err)
	}
	held.Release()
	if err := db.AwaitStandby(t.Context()); !errors.Is(err, store.ErrNewerSchema) {
		t.Errorf("a write after the refusal: %v", err)
	}
}
