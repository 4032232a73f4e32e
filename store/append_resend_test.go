//go:build long

package store_test

import (
	"testing"

	"queenmq/store"
)

// The row is too large to be stored inline, so each use of its hashes would read its pages again.
func TestResendReadsALargeRowOnce(t *testing.T) {
	t.Parallel()
	const stored, resent = 20_000, 200
	l := newLedger(t, 3600, 1)
	l.exec(`UPDATE queues SET dedup_queue_wide = true`)
	ids := make([]int, stored)
	for i := range ids {
		ids[i] = i
	}
	l.append(l.db, l.segment(0, 3600, ids...))
	c := consumer{t, l.db, l.pool}
	c.subscribe("g", store.Subscription{})
	var hashes [][16]byte
	var offsets, positions []int
	for i := range resent {
		hashes, offsets, positions = append(hashes, hash(i*100)), append(offsets, i*100), append(positions, i+1)
	}
	check := func(name string, pagesPerID int, count string, args ...any) {
		var found int
		l.scan(count, args, &found)
		pages := c.pagesOf(count, args...)
		t.Logf("%s: %d pages", name, pages)
		if found != resent || pages > pagesPerID*resent {
			t.Errorf("%s: found %d ids, want %d in at most %d pages", name, found, resent, pagesPerID*resent)
		}
	}
	search := func(name string, pagesPerID, verified int, completed bool) {
		check(name, pagesPerID, `SELECT cardinality(dup_index) FROM append_duplicates($1, $2, $3, 0, 0, NULL, NULL, $4, now(), '-infinity', $5, 1,
			$2::bigint < 0, $2 >= 0, NULL, NULL, NULL, NULL, NULL, array_fill(1, ARRAY[cardinality($5::uuid[])]), $6::bigint[], $6, $7::integer[], $7)`,
			l.parts[0], verified, stored, completed, hashes, offsets, positions)
	}
	search("spans", 1, stored, false)
	search("spans, until completed", 4, stored, true)
	search("rows", 1, -1, false)
	if did, err := store.BuildRunOf(l.db, t.Context(), l.parts[0], 1, 8, 1); err != nil || !did {
		t.Fatal(did, err)
	}
	search("runs", 4, -1, false)
	l.exec(`UPDATE queues SET dedup_until_completed = true`)
	check("queue scope, until completed", 10, `SELECT count(*) FROM dedup_lookup(array_fill($1::bigint, ARRAY[cardinality($2::uuid[])]), $2, now())`, l.queue, hashes)
}

func TestSuspectsMayOverlapAndComeInAnyOrder(t *testing.T) {
	t.Parallel()
	l := newLedger(t, 3600, 1)
	for id := range 4 {
		l.append(l.db, l.segment(0, 3600, id))
	}
	s := l.segment(0, 3600, 3, 0, 2)
	s.Verified = 3
	s.Suspects = []store.Suspect{{From: 3, To: 3, IDs: []int32{0}}, {From: 0, To: 3, IDs: []int32{2}}, {From: 0, To: 0, IDs: []int32{1}}}
	if got := l.append(l.db, s)[0].Dups; len(got) != 3 {
		t.Errorf("duplicates %+v, want three", got)
	}
}
