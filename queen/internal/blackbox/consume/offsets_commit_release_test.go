//go:build release

package consume_test

import (
	"errors"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/groups"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// If a later chunk is rejected, each partition reports its own outcome.
func TestLargeCommitIsStoredInChunks(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db)
	pool := storetest.Pool(t, db)
	const n = 2*groups.CommitRowsMax + 10
	enginetest.CreateTopic(t, e, "t", n)
	for _, sql := range []string{
		`CREATE TABLE steps (n bigint)`,
		`CREATE FUNCTION step() RETURNS trigger LANGUAGE plpgsql AS $$
		 BEGIN INSERT INTO steps SELECT count(*) FROM stored; RETURN NULL; END $$`,
		`CREATE TRIGGER step AFTER INSERT ON cursors REFERENCING NEW TABLE AS stored FOR EACH STATEMENT EXECUTE FUNCTION step()`,
		// After the second step another broker has taken the group over.
		`CREATE FUNCTION taken() RETURNS trigger LANGUAGE plpgsql AS $$
		 BEGIN UPDATE group_slots SET epoch = epoch + 1 WHERE (SELECT count(*) FROM steps) = 2; RETURN NULL; END $$`,
		`CREATE TRIGGER taken AFTER INSERT ON cursors FOR EACH STATEMENT EXECUTE FUNCTION taken()`,
	} {
		if _, err := pool.Exec(t.Context(), sql); err != nil {
			t.Fatal(err)
		}
	}
	var cs []queentype.Cursor
	refs := make([]queentype.PartitionRef, n)
	for i := range n { // descending, to check that chunks are sorted
		refs[i] = enginetest.At("t", int32(i))
		cs = append(cs, queentype.Cursor{Partition: enginetest.At("t", int32(n-1-i)), Offset: -2, Epoch: -1})
	}
	cs[1].Partition.Number = n // does not exist
	got, err := e.CommitOffsets(t.Context(), "g", e.Coordinator("g").Fence, cs)
	if err != nil || len(got) != n {
		t.Fatal(len(got), err)
	}
	for i, c := range got {
		var want error
		switch number := n - 1 - i; {
		case i == 1:
			want = queentype.ErrUnknownPartition
		case number >= 2*groups.CommitRowsMax:
			want = queentype.ErrNotCoordinator
		}
		if !errors.Is(c.Err, want) {
			t.Fatalf("partition %d: %v, want %v", n-1-i, c.Err, want)
		}
	}
	stored, err := e.FetchOffsets(t.Context(), "g", refs)
	if err != nil {
		t.Fatal(err)
	}
	for i, c := range stored {
		want := int64(-2)
		if i >= 2*groups.CommitRowsMax {
			want = -1 // refused
		}
		if c.Offset != want {
			t.Fatalf("partition %d: offset %d, want %d", i, c.Offset, want)
		}
	}
	// A seek uses the same chunks.
	if _, err := e.Seek(t.Context(), "h", "t", "", queentype.SeekTo{Start: true}); err != nil {
		t.Fatal(err)
	}
	var most, sum int
	if err := pool.QueryRow(t.Context(), `SELECT max(n), sum(n) FROM steps`).Scan(&most, &sum); err != nil || most != groups.CommitRowsMax || sum != 2*groups.CommitRowsMax+n {
		t.Errorf("at most %d offsets in a statement, %d in all, %v; want %d and %d", most, sum, err, groups.CommitRowsMax, 2*groups.CommitRowsMax+n)
	}
}

// A lease granted during the deletion stops it, and a retry finishes it.
func TestLargeGroupIsDeletedInChunks(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db)
	pool := storetest.Pool(t, db)
	const n = 2*groups.CommitRowsMax + 10
	enginetest.CreateTopic(t, e, "t", n)
	for _, group := range []string{"g", "h"} {
		if _, err := e.Seek(t.Context(), group, "t", "", queentype.SeekTo{Start: true}); err != nil {
			t.Fatal(err)
		}
	}
	for _, sql := range []string{
		`CREATE TABLE steps (n bigint)`,
		`CREATE FUNCTION step() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			INSERT INTO steps SELECT count(*) FROM gone;
			UPDATE cursors SET lease_until = now() + interval '1 hour'
			 WHERE group_name = 'g' AND partition_id = (SELECT max(partition_id) FROM cursors) AND (SELECT count(*) FROM steps) = 1;
			RETURN NULL; END $$`,
		`CREATE TRIGGER step AFTER DELETE ON cursors REFERENCING OLD TABLE AS gone FOR EACH STATEMENT EXECUTE FUNCTION step()`,
	} {
		if _, err := pool.Exec(t.Context(), sql); err != nil {
			t.Fatal(err)
		}
	}
	left := func(want int) {
		t.Helper()
		has, err := e.HasPositions(t.Context(), "g")
		if got := enginetest.Query[int](t, db, `SELECT count(*)::integer FROM cursors WHERE group_name = 'g'`); err != nil || got != want || has != (want > 0) {
			t.Fatalf("%d offsets remain, want %d; HasPositions: %v, %v", got, want, has, err)
		}
	}
	left(n)
	if err := e.DeleteGroupOffsets(t.Context(), queentype.GroupDeletion{Group: "g"}); !errors.Is(err, queentype.ErrGroupNotEmpty) {
		t.Errorf("with a lease in the last step: %v, want ErrGroupNotEmpty", err)
	}
	left(10)
	if err := e.DeleteGroupOffsets(t.Context(), queentype.GroupDeletion{Group: "g"}); !errors.Is(err, queentype.ErrGroupNotEmpty) {
		t.Errorf("with a lease: %v, want ErrGroupNotEmpty", err)
	}
	left(10)
	storetest.NewClock(t, db).Advance(time.Hour)
	if err := e.DeleteGroupOffsets(t.Context(), queentype.GroupDeletion{Group: "g"}); err != nil {
		t.Error(err)
	}
	left(0)
	refs := make([]queentype.PartitionRef, n)
	for i := range n { // descending
		refs[i] = enginetest.At("t", int32(n-1-i))
	}
	if _, err := e.DeleteOffsets(t.Context(), "h", e.Coordinator("h").Fence, refs); err != nil {
		t.Error(err)
	}
	var most, sum int
	if err := pool.QueryRow(t.Context(), `SELECT max(n), sum(n) FROM steps`).Scan(&most, &sum); err != nil || most != groups.CommitRowsMax || sum != 2*n {
		t.Errorf("at most %d offsets in a statement, %d in all, %v; want %d and %d", most, sum, err, groups.CommitRowsMax, 2*n)
	}
}
