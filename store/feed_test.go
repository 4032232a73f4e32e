package store_test

import (
	"context"
	"slices"
	"testing"

	"github.com/jackc/pgx/v5"

	"queenmq/store"
)

// writeEntrySQL stores a row of log_txns as a release without the feed does.
const writeEntrySQL = `INSERT INTO log_txns (partition_id, end_offset, base_offset, created_at, max_timestamp, id_hi, id_lo, hashes)
	SELECT id, n, n, now(), 0, 0, 0, '{}' FROM unnest($1::bigint[]) id,
	       LATERAL (SELECT COALESCE(max(end_offset) + 1, 0) AS n FROM log_txns WHERE partition_id = id) e`

// begin runs a statement in a transaction that stays open.
func (c consumer) begin(sql string, args ...any) pgx.Tx {
	c.t.Helper()
	tx, err := c.pool.Begin(c.t.Context())
	if err == nil {
		c.t.Cleanup(func() { _ = tx.Rollback(context.Background()) })
		_, err = tx.Exec(c.t.Context(), sql, args...)
	}
	if err != nil {
		c.t.Fatal(err)
	}
	return tx
}

func (c consumer) commit(tx pgx.Tx) {
	c.t.Helper()
	if err := tx.Commit(c.t.Context()); err != nil {
		c.t.Fatal(err)
	}
}

func TestFeedSkipsNoWrite(t *testing.T) {
	t.Parallel()
	c := newConsumer(t)
	p, other := partitions(t, c.db, "q", 6), partitions(t, c.db, "other", 1)
	queue := query[int64](t, c.pool, `SELECT id FROM queues WHERE name = 'q'`)
	var position store.FeedPosition
	want := func(what string, limit int, more bool, want ...int64) {
		t.Helper()
		pages, err := c.db.ReadFeed(t.Context(), []int64{queue}, []store.FeedPosition{position}, limit)
		if err != nil {
			t.Fatal(err)
		}
		var got []int64
		for _, w := range pages[0].Written {
			got = append(got, w.ID)
		}
		slices.Sort(got)
		if !slices.Equal(got, want) || pages[0].More != more {
			t.Errorf("%s: partitions %v, more: %v; want %v, %v", what, got, pages[0].More, want, more)
		}
		position = pages[0].Next
	}
	c.exec(writeEntrySQL, p[:1])
	early := c.begin(writeEntrySQL, p[1:2])
	c.exec(writeEntrySQL, other)
	want("the start", 10, false)

	late := c.begin(writeEntrySQL, p[2:3])
	c.exec(writeEntrySQL, p[3:5])
	c.exec(writeEntrySQL, other)
	c.exec(writeEntrySQL, p[5:])
	want("a page ends with a whole transaction", 1, true, p[3], p[4])
	c.commit(late)
	want("a transaction that a page has passed", 10, false, p[2], p[5])
	want("no write", 10, false)
	c.commit(early)
	want("a transaction from before the start", 10, false, p[1])

	c.exec(`UPDATE log_txns SET xact = xact + 1e9`) // as in a dump from an older server
	c.exec(writeEntrySQL, p[:1])
	want("after a restore", 10, false, p[0])
}
