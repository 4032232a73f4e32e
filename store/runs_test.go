package store_test

import (
	"encoding/binary"
	"slices"
	"testing"
	"time"

	"queenmq/store"
	"queenmq/store/storetest"
)

// appendUndone appends a segment, deletes whatever was stored, and returns the result.
func (l *ledger) appendUndone(s store.Segment) store.SegmentResult {
	l.t.Helper()
	r := l.append(l.db, s)[0]
	if r.Status == store.SegmentStored {
		l.exec(`DELETE FROM log_txns WHERE partition_id = $1 AND end_offset = $2`, s.Partition, r.End)
		l.exec(`DELETE FROM log_segments WHERE partition_id = $1 AND end_offset = $2`, s.Partition, r.End)
	}
	return r
}

// A key selects its block. It is a signed number in PostgreSQL and the first bytes of a hash in Go,
// so both must agree at the extremes.
func TestRunsFindTheFirstAndTheLastKeys(t *testing.T) {
	t.Parallel()
	l := newLedger(t, 3600, 1)
	s := l.segment(0, 3600, make([]int, 600)...) // fills four blocks
	for i := range s.Hashes {
		binary.BigEndian.PutUint32(s.Hashes[i][:], uint32(i)*7158279)
		s.Hashes[i][15] = 1
	}
	for i, key := range []uint32{0, 1, 1<<31 - 1, 1 << 31, 1<<32 - 1} {
		binary.BigEndian.PutUint32(s.Hashes[100*i][:], key)
		s.Hashes[100*i][15] = 2
	}
	l.append(l.db, s)
	if did, err := store.BuildRunOf(l.db, t.Context(), l.parts[0], 600, 8, 1); err != nil || !did {
		t.Fatal(did, err)
	}
	// The run covers the whole log, so every hit comes from it.
	r := l.append(l.db, store.Segment{
		Partition: s.Partition, Epoch: s.Epoch, Window: 3600, Verified: -1, IDHi: 8 << 16, IDLo: 1 << 40,
		Header: s.Header, Data: s.Data, Parts: s.Parts, Hashes: s.Hashes,
	})[0]
	if r.Status != store.SegmentDuplicates || len(r.Dups) != 600 {
		t.Fatalf("status %d, %d of 600 found", r.Status, len(r.Dups))
	}
	for _, d := range r.Dups {
		if d.Offset != int64(d.Index) {
			t.Errorf("the id stored at %d is found at %d", d.Index, d.Offset)
		}
	}
}

// TestRunsBeginAfterWhatWasPurged builds runs after rows were purged before any run covered them:
// first the oldest rows, and then the rows after the newest run.
func TestRunsBeginAfterWhatWasPurged(t *testing.T) {
	t.Parallel()
	l := newLedger(t, 3600, 1)
	next := 0
	write := func(n int) {
		t.Helper()
		for range n {
			l.append(l.db, l.segment(0, 3600, next))
			next++
		}
	}
	purgeAll := func() { // except the newest row
		t.Helper()
		storetest.NewClock(t, l.db).Advance(2 * time.Hour)
		if _, _, err := l.db.PurgeSidecar(t.Context(), l.parts[0], 1000, 1<<20, 900, 86400); err != nil {
			t.Fatal(err)
		}
	}
	for round := range 2 {
		write(15)
		purgeAll()
		first := next
		write(20)
		if did, err := store.BuildRunOf(l.db, t.Context(), l.parts[0], 20, 8, 1); err != nil || !did {
			t.Fatalf("round %d: built %v, %v; want a run", round, did, err)
		}
		for id := first; id < next; id++ {
			if r := l.appendUndone(l.segment(0, 3600, id)); r.Status != store.SegmentDuplicates || r.Dups[0].Offset != int64(id) {
				t.Fatalf("round %d: id %d: status %d, %+v; want a duplicate of offset %d", round, id, r.Status, r.Dups, id)
			}
		}
	}
}

// A run stores relative offsets in 32 bits. Ids that are further apart get no run, and are found in
// log_txns.
func TestRunsLeaveWhatIsTooWide(t *testing.T) {
	t.Parallel()
	l := newLedger(t, 3600, 3)
	for i, apart := range []struct {
		by   int64
		made bool
	}{{1 << 30, true}, {1 << 31, false}, {1 << 40, false}} {
		l.append(l.db, l.segment(i, 3600, 1, 2, 3))
		l.append(l.db, l.segment(i, 3600, 4))
		l.exec(`UPDATE log_txns SET base_offset = base_offset + $1, end_offset = end_offset + $1 WHERE partition_id = $2 AND end_offset = 3`, apart.by, l.parts[i])
		did, err := store.BuildRunOf(l.db, t.Context(), l.parts[i], 4, 8, 1)
		if err != nil || did != apart.made {
			t.Errorf("%d apart: made %v, %v; want %v", apart.by, did, err, apart.made)
		}
		r := l.append(l.db, l.segment(i, 3600, 4))[0]
		if r.Status != store.SegmentDuplicates || r.Dups[0].Offset != 3+apart.by {
			t.Errorf("%d apart: status %d, %+v; want a duplicate of offset %d", apart.by, r.Status, r.Dups, 3+apart.by)
		}
	}
}

// Merging rewrites every id, so it starts only when a search would otherwise read many runs.
func TestFewRunsAreLeftAsTheyAre(t *testing.T) {
	t.Parallel()
	l := newLedger(t, 3600, 1)
	levels := func(want ...int32) {
		t.Helper()
		for {
			did, err := store.BuildRunBeyond(l.db, t.Context(), l.parts[0], 2, 3)
			if err != nil {
				t.Fatal(err)
			}
			if !did {
				break
			}
		}
		var got []int32
		l.scan(`SELECT array_agg(level ORDER BY last_offset) FROM log_runs`, nil, &got)
		if !slices.Equal(got, want) {
			t.Errorf("runs of levels %v, want %v", got, want)
		}
	}
	for i := range 3 {
		l.append(l.db, l.segment(0, 3600, 2*i, 2*i+1))
	}
	levels(0, 0, 0)
	l.append(l.db, l.segment(0, 3600, 6, 7))
	levels(1, 0, 0)
	l.append(l.db, l.segment(0, 3600, 8, 9))
	levels(1, 1, 0)
}

// TestRunsAreReplacedTogetherOrNotAtAll deletes one input of a merge while the merge waits for its
// lock. The other inputs must stay, because deleting them without a replacement would hide their
// ids.
func TestRunsAreReplacedTogetherOrNotAtAll(t *testing.T) {
	t.Parallel()
	l := newLedger(t, 3600, 1)
	for i := range 9 {
		l.append(l.db, l.segment(0, 3600, i))
	}
	for range 3 {
		if did, err := store.BuildRunOf(l.db, t.Context(), l.parts[0], 3, 4, 1); err != nil || !did {
			t.Fatal(did, err)
		}
	}
	tx, err := l.pool.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, sql := range []string{
		`SELECT pg_advisory_xact_lock(hashtextextended(current_schema() || ' run', $1))`,
		`DELETE FROM log_runs WHERE partition_id = $1 AND last_offset = 2`,
	} {
		if _, err := tx.Exec(t.Context(), sql, l.parts[0]); err != nil {
			t.Fatal(err)
		}
	}
	type answer struct {
		did bool
		err error
	}
	made := make(chan answer, 1)
	go func() {
		did, err := store.BuildRunOf(l.db, t.Context(), l.parts[0], 3, 3, 1)
		made <- answer{did, err}
	}()
	for waiting := false; !waiting; {
		l.scan(`SELECT EXISTS (SELECT FROM pg_locks WHERE locktype = 'advisory' AND $1 = ANY (pg_blocking_pids(pid)))`, []any{tx.Conn().PgConn().PID()}, &waiting)
	}
	if err := tx.Commit(t.Context()); err != nil {
		t.Fatal(err)
	}
	if a := <-made; a.err != nil || a.did {
		t.Errorf("a merge without one of its runs: %v, %v; want none", a.did, a.err)
	}
	var left []int64
	l.scan(`SELECT array_agg(last_offset ORDER BY last_offset) FROM log_runs`, nil, &left)
	if !slices.Equal(left, []int64{5, 8}) {
		t.Errorf("runs that end at %d are left, want 5 and 8", left)
	}
}

// A hit in a run is a duplicate only if log_txns has that id at that offset, within the window.
func TestRunsOnlySayWhereToLook(t *testing.T) {
	t.Parallel()
	l := newLedger(t, 3600, 1)
	for i := range 4 {
		l.append(l.db, l.segment(0, 3600, i))
	}
	if did, err := store.BuildRunOf(l.db, t.Context(), l.parts[0], 4, 8, 1); err != nil || !did {
		t.Fatal(did, err)
	}
	l.exec(`UPDATE log_txns SET hashes = ARRAY[gen_random_uuid()] WHERE end_offset = 1`)
	l.exec(`DELETE FROM log_txns WHERE end_offset = 2`)
	for id, known := range []bool{true, false, false, true} {
		s := l.segment(0, 3600, 100, id)
		s.UIDs = []store.UID{{Hi: 1, Lo: 1}} // forces a search of the runs, although there are few rows
		if r := l.appendUndone(s); (r.Status == store.SegmentDuplicates) != known {
			t.Errorf("id %d: status %d, %+v; want a duplicate: %v", id, r.Status, r.Dups, known)
		}
	}
}
