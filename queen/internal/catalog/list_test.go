package catalog

import (
	"reflect"
	"testing"

	"queenmq/store/storetest"
)

func TestQueueListReadsOnlyTheChangedQueues(t *testing.T) {
	t.Parallel()
	ctx, db := t.Context(), storetest.Isolated(t)
	pool := storetest.Pool(t, db)
	counted, received := storetest.CountReceived(t, db)
	c := New(counted, 10)
	// listAfter returns the bytes that the catalog reads for the list, after another broker's change.
	listAfter := func(change string) int64 {
		t.Helper()
		_, err := pool.Exec(ctx, storetest.SQL(change))
		if err != nil {
			t.Fatal(err)
		}
		before := received.Load()
		got, err := c.AllQueues(ctx)
		read := received.Load() - before
		want, _ := New(db, 10).AllQueues(ctx)
		if err != nil || len(want) == 0 || !reflect.DeepEqual(got, want) {
			t.Fatalf("after %s, the list differs from a new one: %v", change, err)
		}
		return read
	}
	all := listAfter(`SELECT partitions_ensure('q' || n, '{a}') FROM generate_series(100, 299) n`)
	const remove = `SELECT queue_delete(gen_random_uuid(), id) FROM queues WHERE deleted_at IS NULL AND name = `
	for _, change := range []string{
		`SELECT partitions_ensure(name, '{a}') FROM unnest('{z,a,q1500,Q}'::text[]) name`,
		`SELECT partitions_ensure('q150', '{b}')`,
		`SELECT queue_options_set(jsonb_populate_record(q, '{"namespace": "n"}')) FROM queues q WHERE name = 'z'`,
		remove + `'a'`,
		remove + `'q200'; SELECT partitions_ensure('q200', '{b,c}')`,
	} {
		read := listAfter(change)
		if read > all/10 {
			t.Errorf("after %s, the list took %d bytes from PostgreSQL; all queues have %d", change, read, all)
		}
	}
	// The tombstone is gone before the catalog has seen it.
	listAfter(remove + `'z'; SELECT deleted_sweep(1000, 1000000, 0, 0) FROM generate_series(1, 10)`)
	var tombstones int
	err := pool.QueryRow(ctx, `SELECT count(*) FROM queues WHERE name = 'z'`).Scan(&tombstones)
	if err != nil || tombstones != 0 {
		t.Errorf("%d tombstones remain: %v", tombstones, err)
	}
}
