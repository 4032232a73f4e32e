//go:build release

package store_test

import (
	"testing"

	"queenmq/compat/testkit/poll"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestSweepReadsFewIndexEntriesUnderAnOpenSnapshot(t *testing.T) {
	t.Parallel()
	const partitions = 15_000
	db := storetest.OpenConfig(t, storetest.NewServer(t, "autovacuum = off").Config(t, func(*store.Config) {}))
	c := consumer{t, db, storetest.Pool(t, db)}
	c.exec(`SELECT partitions_ensure('q', ARRAY(SELECT generate_series(1, $1::integer)::text))`, partitions)
	c.exec(writeEntrySQL, query[[]int64](t, c.pool, `SELECT array_agg(id) FROM log_partitions`))
	c.exec(`SELECT queue_delete(gen_random_uuid(), id) FROM queues`)
	c.holdSnapshot()
	for done := false; !done; { // small steps stand for a larger queue, or for fuller partitions
		var err error
		done, err = db.SweepDeleted(t.Context(), 100, 4<<20)
		if err != nil {
			t.Fatal(err)
		}
	}
	db.Close() // a session reports its statistics when it ends
	poll.Until(t, "the statistics are reported", func() bool {
		return query[int](t, c.pool, `SELECT sum(n_tup_del) FROM pg_stat_user_tables WHERE relname IN ('log_partitions', 'queues')`) == partitions+1
	})
	entries := query[int](t, c.pool, `SELECT sum(idx_tup_read) FROM pg_stat_user_indexes`) / partitions
	t.Logf("%d index entries per partition", entries)
	if entries > 50 {
		t.Error("want at most 50")
	}
}
