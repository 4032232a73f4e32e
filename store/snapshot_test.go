package store_test

import (
	"context"
	"encoding/json"
	"slices"
	"testing"

	"github.com/jackc/pgx/v5"
)

// medianPages returns the median of several page counts. A single count can be far too high: an index
// page splits, or DDL in another test makes the backend reload its catalog caches and plans.
func medianPages(counts []int) int {
	slices.Sort(counts)
	return counts[len(counts)/2]
}

// pagesOf runs a statement, and returns the number of pages that it has touched.
func (l *ledger) pagesOf(sql string, args ...any) int {
	l.t.Helper()
	var out []byte
	if err := l.db.QueryWriter(l.t.Context(), "EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) "+sql, args, &out); err != nil {
		l.t.Fatal(err)
	}
	var plans []struct {
		Plan struct {
			Hit  int `json:"Shared Hit Blocks"`
			Read int `json:"Shared Read Blocks"`
		}
	}
	if err := json.Unmarshal(out, &plans); err != nil {
		l.t.Fatal(err)
	}
	return plans[0].Plan.Hit + plans[0].Plan.Read
}

// openSnapshot keeps all dead rows until the end of the test.
func (l *ledger) openSnapshot() {
	l.t.Helper()
	tx, err := l.pool.BeginTx(l.t.Context(), pgx.TxOptions{IsoLevel: pgx.RepeatableRead})
	if err != nil {
		l.t.Fatal(err)
	}
	l.t.Cleanup(func() { _ = tx.Rollback(context.Background()) })
	if _, err := tx.Exec(l.t.Context(), `SET LOCAL idle_in_transaction_session_timeout = 0; SELECT count(*) FROM log_txns`); err != nil {
		l.t.Fatal(err)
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
