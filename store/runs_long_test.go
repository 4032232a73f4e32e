//go:build long

package store_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"queenmq/store"
	"queenmq/store/storetest"
)

// TestRunsChangeNoVerdict runs the same id searches with and without sorted runs. The history has
// ids that were stored twice (window 0), expired rows, purged rows and rows that no run covers.
func TestRunsChangeNoVerdict(t *testing.T) {
	t.Parallel()
	l := newLedger(t, 0, 1)
	rnd := rand.New(rand.NewPCG(3, 4))
	write := func(n int) {
		t.Helper()
		for range n {
			ids := make([]int, 1+rnd.IntN(6))
			for i := range ids {
				ids[i] = rnd.IntN(250) - 10 // with repeats and some generated ids
			}
			l.append(l.db, l.segment(0, 0, ids...))
		}
	}
	build := func() {
		t.Helper()
		for {
			did, err := store.BuildRunOf(l.db, t.Context(), l.parts[0], 40, 3, 2)
			if err != nil {
				t.Fatal(err)
			}
			if !did {
				return
			}
		}
	}
	write(60)
	build()
	write(60)
	build()
	l.exec(`UPDATE log_txns SET created_at = created_at - interval '2 hours' WHERE end_offset < 100`)
	l.exec(`UPDATE log_txns SET created_at = created_at - interval '1 day' WHERE end_offset < 40`)
	if _, _, err := l.db.PurgeSidecar(t.Context(), l.parts[0], 1000, 1<<20, 36000, 86400); err != nil {
		t.Fatal(err)
	}
	write(20) // above every run
	l.exec(`UPDATE queues SET dedup_window_seconds = 3600`)
	var levels []int32
	l.scan(`SELECT array_agg(DISTINCT level ORDER BY level) FROM log_runs`, nil, &levels)
	if len(levels) < 2 || slices.Max(levels) == 0 {
		t.Fatalf("runs of levels %v, want merged ones and others", levels)
	}
	// Verified must be the last offset of a segment.
	var a, b, c int64
	l.scan(`SELECT min(end_offset) FILTER (WHERE end_offset >= 120), min(end_offset) FILTER (WHERE end_offset >= 250),
	               max(end_offset) - 20 FROM log_txns`, nil, &a, &b, &c)
	l.scan(`SELECT min(end_offset) FROM log_txns WHERE end_offset >= $1`, []any{c}, &c)

	ask := func() (out []store.Dup) {
		t.Helper()
		for id := 0; id < 260; id += 2 {
			for _, verified := range []int64{-1, a, b, c} {
				s := l.segment(0, 3600, 100000, id)
				s.Verified = verified
				if verified > 0 {
					s.Suspects = []store.Suspect{{From: 60, To: 90, IDs: []int32{0, 1}}}
				}
				r := l.appendUndone(s)
				switch r.Status {
				case store.SegmentDuplicates:
					out = append(out, r.Dups...)
				case store.SegmentStored:
					out = append(out, store.Dup{Offset: -1})
				default:
					t.Fatalf("status %d", r.Status)
				}
			}
		}
		return out
	}
	with := ask()
	l.exec(`DELETE FROM log_run_blocks`)
	l.exec(`DELETE FROM log_runs`)
	without := ask()
	found := 0
	for i := range with {
		if with[i] != without[i] {
			t.Fatalf("question %d: %+v with runs, %+v without", i, with[i], without[i])
		}
		if with[i].Offset >= 0 {
			found++
		}
	}
	if found < 100 || found > len(with)-100 {
		t.Fatalf("%d of %d questions found a duplicate: too one-sided to mean anything", found, len(with))
	}
}

// TestRunsOfTwoBuilders lets several brokers build the runs of one partition concurrently. The runs
// must be complete and must not overlap, and every id must be found.
func TestRunsOfTwoBuilders(t *testing.T) {
	t.Parallel()
	l := newLedger(t, 3600, 1)
	const rows, perRow = 60, 3
	for i := range rows {
		l.append(l.db, l.segment(0, 3600, perRow*i, perRow*i+1, perRow*i+2))
	}
	made := make(chan int, 4)
	for range cap(made) {
		db := storetest.Open(t, l.db) // each runs one step at a time
		go func() {
			n := 0
			for range rows { // false may mean that another builder was first
				did, err := store.BuildRunOf(db, t.Context(), l.parts[0], 12, 3, 2)
				if err != nil {
					t.Error(err)
				}
				if did {
					n++
				}
			}
			made <- n
		}()
	}
	total := 0
	for range cap(made) {
		total += <-made
	}
	var overlapping, runs, orphans, lost int
	l.scan(`SELECT count(*) FROM log_runs a JOIN log_runs b USING (partition_id)
	         WHERE a.last_offset < b.last_offset AND b.first_offset <= a.last_offset`, nil, &overlapping)
	l.scan(`SELECT count(*) FROM log_runs`, nil, &runs)
	l.scan(`SELECT count(*) FROM log_run_blocks b WHERE NOT EXISTS
	           (SELECT FROM log_runs r WHERE r.partition_id = b.partition_id AND r.last_offset = b.last_offset)`, nil, &orphans)
	l.scan(`SELECT count(*) FROM log_runs r WHERE r.ids <> (SELECT sum(cardinality(b.entries)) FROM log_run_blocks b
	         WHERE b.partition_id = r.partition_id AND b.last_offset = r.last_offset)`, nil, &lost)
	// 15 runs of 12 ids, 5 merges of three runs each, and one merge of three merged runs.
	if total != 15+5+1 || runs != 3 || overlapping+orphans+lost != 0 {
		t.Fatalf("%d steps, %d runs left, %d overlapping, %d blocks of none, %d without all their ids; want 21, 3, 0, 0, 0",
			total, runs, overlapping, orphans, lost)
	}
	for id := range rows * perRow {
		s := l.segment(0, 3600, id)
		if r := l.appendUndone(s); r.Status != store.SegmentDuplicates || r.Dups[0].Offset != int64(id) {
			t.Fatalf("id %d: status %d, %+v", id, r.Status, r.Dups)
		}
	}
}
