package store_test

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/jackc/pgx/v5"

	"queenmq/store"
)

// medianPages returns the median of several page counts. A single count can be far too high: an index
// page splits, or DDL in another test makes the backend reload its catalog caches and plans.
func medianPages(counts []int) int {
	slices.Sort(counts)
	return counts[len(counts)/2]
}

// TestAppendCostsTheSameUnderAnOpenSnapshot counts the pages that an idempotent producer's append
// touches while an old snapshot keeps every dead row. If each append updated a row, the count would
// grow with that row's chain of dead versions.
//
//tier:gate
func TestAppendCostsTheSameUnderAnOpenSnapshot(t *testing.T) {
	t.Parallel()
	l := newLedger(t, 3600, 1)
	tx, err := l.pool.BeginTx(t.Context(), pgx.TxOptions{IsoLevel: pgx.RepeatableRead})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = tx.Rollback(t.Context()) }()
	if _, err := tx.Exec(t.Context(), `SELECT count(*) FROM log_txns`); err != nil {
		t.Fatal(err)
	}
	seq := int32(0)
	next := func() store.Segment {
		s := l.segment(0, 3600, int(seq))
		s.Known, s.Verified = int64(seq), int64(seq)-1
		s.Parts[0].Producer, s.Parts[0].BaseSequence = 5, seq
		seq++
		return s
	}
	pages := func() int {
		t.Helper()
		var counts []int
		for range 21 {
			sql, args := store.AppendCall([]store.Segment{next()}, true)
			var out []byte
			if err := l.db.QueryWriter(t.Context(), "EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) "+sql, args, &out); err != nil {
				t.Fatal(err)
			}
			var plans []struct {
				Plan struct {
					Hit  int `json:"Shared Hit Blocks"`
					Read int `json:"Shared Read Blocks"`
				}
			}
			if err := json.Unmarshal(out, &plans); err != nil {
				t.Fatal(err)
			}
			counts = append(counts, plans[0].Plan.Hit+plans[0].Plan.Read)
		}
		return medianPages(counts)
	}
	many := func(n int) {
		t.Helper()
		for range n {
			if r := l.append(l.db, next())[0]; r.Status != store.SegmentStored {
				t.Fatalf("%+v, want stored", r)
			}
		}
	}
	many(1000) // skip the initial growth of the indexes
	before := pages()
	many(2000)
	after := pages()
	t.Logf("%d pages before, %d after", before, after)
	if after > before*13/10 {
		t.Fatalf("an append touches %d pages after 2,000 others under an open snapshot, %d before", after, before)
	}
}

// A new key costs an index entry and its WAL. A key that never changed would collect dead rows under an open snapshot.
func TestProducerRowChangesItsKeyOnceIn32Offsets(t *testing.T) {
	t.Parallel()
	l := newLedger(t, 0, 1)
	keys := map[int64]bool{}
	for sequence := range int32(40) {
		s := l.segment(0, 0, int(sequence))
		s.Parts[0].Producer, s.Parts[0].BaseSequence = 5, sequence
		l.append(l.db, s)
		keys[query[int64](t, l.pool, `SELECT end_offset FROM producers WHERE partition_id = $1`, l.parts[0])] = true
	}
	if len(keys) != 2 {
		t.Errorf("40 appends gave the row %d keys, want 2", len(keys))
	}
}
