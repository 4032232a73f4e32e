//go:build long

package consume_test

import (
	"errors"
	"fmt"
	"math"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// Identical Kafka records are all stored, and each gets an id that can be acked.
func TestKafkaRecordsArePoppedWithGeneratedIDs(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e, other := enginetest.Open(t, db), enginetest.Open(t, storetest.Open(t, db))
	enginetest.CreateTopic(t, e, "t", 1)
	for range 10 {
		enginetest.AppendBatch(t, e, enginetest.At("t", 0), enginetest.KafkaBatch(t, 100))
	}
	ids := map[string]bool{}
	for len(ids) < 1000 {
		got := enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "t", Group: "g", Batch: 300})
		if len(got.Messages) == 0 {
			t.Fatalf("nothing more after %d messages", len(ids))
		}
		for _, m := range got.Messages {
			if string(m.TransactionID) != m.ID.String() || ids[m.ID.String()] {
				t.Fatalf("offset %d: transactionId %s, id %s", m.Offset, m.TransactionID, m.ID)
			}
			ids[m.ID.String()] = true
		}
		// The other broker has not cached the lease, so it resolves the ids from the database.
		enginetest.AckAll(t, other, got, queentype.AckCompleted)
	}
	if got := enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "t", Group: "g", Batch: 10}); len(got.Messages) != 0 {
		t.Fatalf("%d messages after the last was completed", len(got.Messages))
	}
}

// The pop returns an error, and its messages are available again immediately.
func TestFailedAutoAckReleasesItsLease(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db)
	pool := storetest.Pool(t, db)
	enginetest.PushTo(t, e, "q", "a", 3)
	for _, sql := range []string{
		`CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'no completion'; END $$`,
		`CREATE TRIGGER refuse BEFORE UPDATE ON cursors FOR EACH ROW WHEN (NEW.next_offset > OLD.next_offset) EXECUTE FUNCTION refuse()`,
	} {
		if _, err := pool.Exec(t.Context(), sql); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := e.Pop(t.Context(), queentype.PopRequest{Queue: "q", Batch: 2, AutoAck: true}); !errors.Is(err, queentype.ErrUnavailable) {
		t.Errorf("popped%s, %v; want an error", formatPopped(got), err)
	}
	if _, err := pool.Exec(t.Context(), `DROP TRIGGER refuse ON cursors`); err != nil {
		t.Fatal(err)
	}
	if got := enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "q", Batch: 3, AutoAck: true}); formatPopped([]queentype.Popped{got}) != " q/a:012" {
		t.Errorf("popped%s, want all three", formatPopped([]queentype.Popped{got}))
	}
}

// A Kafka client may commit any offset, and resets it when a fetch fails. HTTP consumers
// have no reset policy, so the broker must choose a valid offset for them.
func TestOutOfRangeCommitHidesNoMessages(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	commit := func(group string, offset int64) {
		t.Helper()
		cs, err := e.CommitOffsets(t.Context(), group, e.Coordinator(group).Fence, []queentype.Cursor{{Partition: enginetest.At("q", 0), Offset: offset, Epoch: -1}})
		if err != nil || cs[0].Err != nil {
			t.Fatal(cs, err)
		}
	}
	committed := func(group string, want int64) {
		t.Helper()
		c, err := e.FetchOffsets(t.Context(), group, []queentype.PartitionRef{enginetest.At("q", 0)})
		if err != nil || c[0].Offset != want {
			t.Errorf("group %q: %+v, %v; want offset %d", group, c, err, want)
		}
	}
	wantPopped := func(group, want string) queentype.Popped {
		t.Helper()
		p := enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "q", Group: group, Batch: 9})
		var offsets []int64
		for _, m := range p.Messages {
			offsets = append(offsets, m.Offset)
		}
		if fmt.Sprint(offsets) != want {
			t.Errorf("group %q received %v, want %s", group, offsets, want)
		}
		return p
	}
	enginetest.PushTo(t, e, "q", "Default", 3)
	for _, group := range []string{"far", "acks", "leased"} {
		commit(group, 5)
		committed(group, 5)
		wantPopped(group, "[]")
	}
	commit("lowest", math.MinInt64)
	committed("lowest", math.MinInt64)
	far := "far"
	if got := enginetest.DepthOf(t, e, "q", &far); got != " Default=0" {
		t.Errorf("at the end: depth%s", got)
	}
	enginetest.PushTo(t, e, "q", "Default", 4)
	if got := enginetest.DepthOf(t, e, "q", &far); got != " Default=4" {
		t.Errorf("depth%s, want the messages written since the commit", got)
	}
	committed("far", 5) // unchanged until the next pop or ack
	p := wantPopped("far", "[3 4 5 6]")
	committed("far", 3)
	enginetest.AckAll(t, e, p, queentype.AckCompleted)
	committed("far", 7)
	wantPopped("lowest", "[0 1 2 3 4 5 6]")

	wantPopped("leased", "[3 4 5 6]")

	// Only deleted messages are skipped.
	commit("below", 1)
	if got := e.Truncate(t.Context(), []queentype.Truncation{{Partition: enginetest.At("q", 0), Before: 6}}); got[0].Err != nil {
		t.Fatal(got[0].Err)
	}
	committed("below", 1)
	wantPopped("below", "[6]")
}
