//go:build long

package storage_test

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestTombstonesAreKeptUntilTheyExpire(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.CompactedTopic(t, e, "t", func(o *queentype.QueueOptions) { o.TombstoneRetentionMs = 3_600_000 })
	enginetest.AppendPairs(t, e, "t", enginetest.KeyValue("a", "1"), enginetest.KeyValue("b", "1"))
	enginetest.AppendPairs(t, e, "t", enginetest.KeyValue("a", ""))
	enginetest.AppendPairs(t, e, "t", enginetest.KeyValue("c", "1"))
	enginetest.CompactNow(t, e)
	enginetest.WantContents(t, e, "t", "1 b=1", "2 a=", "3 c=1")
	enginetest.CompactNow(t, e)
	enginetest.WantContents(t, e, "t", "1 b=1", "2 a=", "3 c=1")
	left := enginetest.Query[float64](t, e.DB,
		`SELECT extract(epoch FROM tombstones_due - clock_timestamp())::float8 FROM log_compactions`)
	if left < 3500 || left > 3601 {
		t.Errorf("the tombstone is due in %.0f s, want an hour from when it was compacted", left)
	}
	// After the hour the tombstone is removed, even without new writes.
	expireTombstones(t, e.DB)
	enginetest.CompactNow(t, e)
	enginetest.WantContents(t, e, "t", "1 b=1", "3 c=1")
	if due := enginetest.Query[bool](t, e.DB, `SELECT tombstones_due IS NOT NULL FROM log_compactions`); due {
		t.Error("a pass is scheduled although no tombstone remains")
	}
}

// expireTombstones expires all tombstones.
func expireTombstones(t *testing.T, db *store.DB) {
	t.Helper()
	pool := storetest.Pool(t, db)
	if _, err := pool.Exec(t.Context(), `UPDATE log_compactions SET tombstones_due = clock_timestamp() - interval '1 s'`); err != nil {
		t.Fatal(err)
	}
	type row struct {
		Partition, End int64
		Header         []byte
	}
	res, err := pool.Query(t.Context(), `SELECT partition_id, end_offset, header FROM log_segments`)
	if err != nil {
		t.Fatal(err)
	}
	rows, err := pgx.CollectRows(res, pgx.RowToStructByPos[row])
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range rows {
		h, err := segment.DecodeHeader(r.Header)
		if err != nil {
			t.Fatal(err)
		}
		for i := range h.Entries {
			h.Entries[i].TombstonesDue = min(1, h.Entries[i].TombstonesDue)
		}
		if _, err := pool.Exec(t.Context(), `UPDATE log_segments SET header = $3 WHERE partition_id = $1 AND end_offset = $2`,
			r.Partition, r.End, h.AppendTo(nil)); err != nil {
			t.Fatal(err)
		}
	}
}

// Without the last record, a consumer could never reach the log end.
func TestATombstoneAtTheEndOfTheLogStays(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.CompactedTopic(t, e, "t", func(o *queentype.QueueOptions) { o.TombstoneRetentionMs, o.CompactionLagMaxMs = 0, 1 })
	enginetest.AppendPairs(t, e, "t", enginetest.KeyValue("a", "1"))
	enginetest.AppendPairs(t, e, "t", enginetest.KeyValue("b", ""), enginetest.KeyValue("a", ""))
	storetest.NewClock(t, e.DB).Advance(time.Minute)
	enginetest.CompactNow(t, e)
	enginetest.WantContents(t, e, "t", "1 b=", "2 a=")
	expireTombstones(t, e.DB)
	enginetest.CompactNow(t, e)
	enginetest.WantContents(t, e, "t", "2 a=")
	enginetest.AppendPairs(t, e, "t", enginetest.KeyValue("c", "1"))
	storetest.NewClock(t, e.DB).Advance(time.Minute)
	enginetest.CompactNow(t, e)
	enginetest.WantContents(t, e, "t", "3 c=1")
}
