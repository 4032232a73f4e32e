package store_test

import (
	"testing"

	"queenmq/store"
	"queenmq/store/storetest"
)

// TestQueriesPrepare checks each statement against the migrated schema.
func TestQueriesPrepare(t *testing.T) {
	t.Parallel()
	pool := storetest.Pool(t, storetest.Isolated(t))
	conn, err := pool.Acquire(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Release()
	for _, name := range store.StatementNames() {
		if _, err := conn.Conn().PgConn().Prepare(t.Context(), "", store.StatementText(name), nil); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
