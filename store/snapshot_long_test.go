//go:build long

package store_test

import (
	"testing"

	"github.com/google/uuid"

	"queenmq/store"
	"queenmq/store/storetest"
)

// Each claim, ack and commit leaves a version of the cursor. The median omits the one update in dozens that moves the row
// to another page, for which the unique index visits all versions.
func TestCursorsCostTheSameUnderAnOpenSnapshot(t *testing.T) {
	t.Parallel()
	const calls = 21
	l := newLedger(t, 0, 1)
	for i := range 2 * calls {
		l.append(l.db, l.segment(0, 0, i))
	}
	exec(t, l.pool, `INSERT INTO subscriptions VALUES ($1, 'http', '-infinity')`, l.queue)
	exec(t, l.pool, `INSERT INTO cursors (partition_id, group_name, next_offset, kafka, committed_at, delivery_as_of)
		VALUES ($1, 'http', 0, false, now(), now()), ($1, 'kafka', 0, true, now(), NULL)`, l.parts[0])
	l.openSnapshot()
	offset := int64(0)
	pages := func() (medians [3]int) {
		var counts [3][]int
		for range calls {
			lease := []uuid.UUID{uuid.New()}
			for i, n := range []int{
				l.pagesOf(storetest.SQL(`SELECT claims_fast('{http}', $1, $2, '{0}', '{1}', '{9999}', '{-1}', '{-1}', '{-1}', NULL)`), l.parts, lease),
				l.pagesOf(storetest.SQL(`SELECT acks_fast(gen_random_uuid(), '{http}', $1, $2, $3, $3)`), l.parts, lease, []int64{offset}),
				l.pagesOf(storetest.SQL(`SELECT offsets_commit_fast('{kafka}', '{0}', '{0}', '{0}', '{1}', '{0}', '{1}', $1, $2, '{-1}', '{""}')`), l.parts, []int64{offset + 1}),
			} {
				counts[i] = append(counts[i], n)
			}
			offset++
		}
		if got := query[int64](t, l.pool, `SELECT min(next_offset) FROM cursors`); got != offset {
			t.Fatalf("a cursor is at %d, want %d", got, offset)
		}
		return [3]int{medianPages(counts[0]), medianPages(counts[1]), medianPages(counts[2])}
	}
	before := pages()
	exec(t, l.pool, `DO 'BEGIN FOR i IN 1 .. 2000 LOOP UPDATE cursors SET failing = 0; END LOOP; END'`)
	after := pages()
	for i, name := range []string{"a claim", "an ack", "an offset commit"} {
		if after[i] > before[i]*13/10 {
			t.Errorf("%s touches %d pages after 2,000 updates under an open snapshot, %d before", name, after[i], before[i])
		}
	}
}

// TestAppendCostsTheSameUnderAnOpenSnapshot counts the pages that an idempotent producer's append
// touches while an old snapshot keeps every dead row. If each append updated a row, the count would
// grow with that row's chain of dead versions.
func TestAppendCostsTheSameUnderAnOpenSnapshot(t *testing.T) {
	t.Parallel()
	l := newLedger(t, 3600, 1)
	l.openSnapshot()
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
			counts = append(counts, l.pagesOf(sql, args...))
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
