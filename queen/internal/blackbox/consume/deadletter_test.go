//go:build long

package consume_test

import (
	"errors"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// The queue has no dedup window, so only the marker prevents a second copy.
func TestDeadLettersOutliveRetentionAndAreReplayedOnce(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db)
	window := 0
	if _, err := e.Configure(t.Context(), "q", queentype.OptionsPatch{DedupWindowSeconds: &window}); err != nil {
		t.Fatal(err)
	}
	enginetest.DeadLetter(t, e, "q", "g", 3)
	partition := enginetest.Query[int64](t, db, `SELECT id FROM log_partitions`)
	if _, err := storetest.RaiseLogStart(t, db, partition, 3); err != nil {
		t.Fatal(err)
	}
	if n, _, err := db.PurgeSegments(t.Context(), partition, 10, 1<<20); err != nil || n == 0 {
		t.Fatalf("%d segments purged, %v", n, err)
	}
	g := "g"
	letters, total, err := e.DeadLetters(t.Context(), queentype.DeadQuery{Queue: "q", Group: &g, Limit: 2})
	if err != nil || total != 3 || len(letters) != 2 || string(letters[0].Message.TransactionID) != "id-0" || letters[0].Message.Value == nil {
		t.Fatalf("%d of %d: %+v, %v", len(letters), total, letters, err)
	}
	if got, err := e.ReplayDeadLetters(t.Context(), queentype.DeadQuery{Queue: "q", Limit: 2}); err != nil || len(got) != 2 {
		t.Fatalf("%+v, %v", got, err)
	}
	batch := enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "q", Group: g, Batch: 9})
	if got := batch.Messages; len(got) != 2 || string(got[0].TransactionID) != "id-0" || string(got[1].Value) != string(letters[1].Message.Value) {
		t.Fatalf("%d messages after replaying two dead letters: %+v", len(got), got)
	}
	enginetest.AckAll(t, e, batch, queentype.AckCompleted)
	if _, err := db.PurgeReplayed(t.Context(), 9); err != nil {
		t.Fatal(err)
	}
	again, err := e.ReplayDeadLetters(t.Context(), queentype.DeadQuery{Queue: "q", IDs: []int64{letters[0].ID, letters[1].ID}})
	if err != nil || len(again) != 0 {
		t.Errorf("replayed once more: %+v, %v", again, err)
	}
	t.Run("the rest is purged, with its segments", func(t *testing.T) {
		if n, err := e.PurgeDeadLetters(t.Context(), queentype.DeadQuery{Queue: "q", TransactionID: []byte("id-2")}); err != nil || n != 1 {
			t.Errorf("%d purged, %v", n, err)
		}
		if n := enginetest.Query[int](t, db, `SELECT (SELECT count(*) FROM dead_segments) + (SELECT count(*) FROM dead_letters)`); n != 0 {
			t.Errorf("%d rows are left", n)
		}
	})
}

// A message is found in the log or, once deleted there, among the dead letters.
func TestFindMessage(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db)
	enginetest.DeadLetter(t, e, "q", "", 2)
	partition := enginetest.Query[int64](t, db, `SELECT id FROM log_partitions`)
	find := func(id string) (string, *queentype.DeadLetter, error) {
		queue, m, dead, err := e.FindMessage(t.Context(), partition, []byte(id))
		return queue + ":" + string(m.TransactionID), dead, err
	}
	if got, dead, err := find("id-1"); err != nil || got != "q:id-1" || dead != nil {
		t.Errorf("%s, %+v, %v", got, dead, err)
	}
	if _, err := storetest.RaiseLogStart(t, db, partition, 2); err != nil {
		t.Fatal(err)
	}
	if got, dead, err := find("id-1"); err != nil || got != "q:id-1" || dead == nil || dead.Group != "" {
		t.Errorf("below the log start: %s, %+v, %v", got, dead, err)
	}
	if _, _, err := find("id-9"); !errors.Is(err, queentype.ErrUnresolvable) {
		t.Errorf("unknown: %v", err)
	}
	if _, _, _, err := e.FindMessage(t.Context(), partition+100, []byte("id-1")); !errors.Is(err, queentype.ErrUnresolvable) {
		t.Errorf("no such partition: %v", err)
	}
}
