//go:build long

package queen_test

import (
	"encoding/binary"
	"errors"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// When the response to a queue or group change is lost, the caller must get the result of
// the first attempt, not the "already exists" or "not found" of a retry.
func TestAdminChangesSurviveLostResponses(t *testing.T) {
	t.Parallel()
	l, db := enginetest.OpenThroughProxy(t)
	e := enginetest.Open(t, db)
	losing := func(what, text string, change func() error) {
		t.Helper()
		before := l.Count()
		l.Lose(text)
		if err := change(); err != nil {
			t.Errorf("%s: %v", what, err)
		}
		if got := l.Count() - before; got != 1 {
			t.Errorf("%s: %d responses were lost, want 1", what, got)
		}
	}
	// number encodes an integer as it appears in a call's arguments.
	number := func(n int64, size int) string {
		b := binary.BigEndian.AppendUint32(nil, uint32(size))
		return string(append(b, binary.BigEndian.AppendUint64(nil, uint64(n))[8-size:]...))
	}
	// The statements are prepared by now, so the lost response is that of an execution.
	if _, err := e.CreateQueue(t.Context(), queentype.NewQueue{Name: "first", Partitions: 1, Options: queentype.DefaultOptions()}); err != nil {
		t.Fatal(err)
	}
	if _, err := e.AddPartitions(t.Context(), "first", 2, false); err != nil {
		t.Fatal(err)
	}
	if _, err := e.DeleteQueue(t.Context(), queentype.QueueRef{Name: "first"}); err != nil {
		t.Fatal(err)
	}

	losing("create", "lost-created", func() error {
		q, err := e.CreateQueue(t.Context(), queentype.NewQueue{Name: "lost-created", Partitions: 3, Options: queentype.DefaultOptions()})
		if q.Partitions != 3 {
			t.Errorf("created %+v", q)
		}
		return err
	})
	id := enginetest.Query[int64](t, db, `SELECT id FROM queues WHERE name = 'lost-created'`)
	losing("add partitions", number(id, 8)+number(7, 4), func() error {
		q, err := e.AddPartitions(t.Context(), "lost-created", 7, false)
		if q.Partitions != 7 {
			t.Errorf("after adding partitions: %+v", q)
		}
		return err
	})
	// The mode follows the name only in the write, and not in the read before it.
	losing("configure", "lost-configured\x00\x00\x00\x07replace", func() error {
		window := 60
		c, err := e.Configure(t.Context(), "lost-configured", queentype.OptionsPatch{DedupWindowSeconds: &window})
		if !c.Created || c.Before.DedupWindowSeconds != queentype.DefaultDedupWindowSeconds || c.Queue.Options.DedupWindowSeconds != 60 {
			t.Errorf("configured %+v", c)
		}
		return err
	})
	// A separate call for an existing name must still fail, without retries.
	losing("create again", "lost-created", func() error {
		if _, err := e.CreateQueue(t.Context(), queentype.NewQueue{Name: "lost-created", Partitions: 3, Options: queentype.DefaultOptions()}); !errors.Is(err, queentype.ErrQueueExists) {
			t.Errorf("created again: %v, want ErrQueueExists", err)
		}
		return nil
	})
	if _, err := e.AddPartitions(t.Context(), "lost-created", 7, false); !errors.Is(err, queentype.ErrInvalidPartitions) {
		t.Errorf("adding the same partitions again: %v, want ErrInvalidPartitions", err)
	}

	const group = "group that is lost"
	if _, err := e.CommitOffsets(t.Context(), group, e.Coordinator(group).Fence, []queentype.Cursor{{Partition: enginetest.At("lost-created", 0), Epoch: -1}}); err != nil {
		t.Fatal(err)
	}
	losing("delete group", group, func() error { return e.DeleteGroupOffsets(t.Context(), queentype.GroupDeletion{Group: group}) })
	if _, err := storetest.Pool(t, db).Exec(t.Context(), `SELECT setval(pg_get_serial_sequence('dead_letters', 'id'), 77777777)`); err != nil {
		t.Fatal(err)
	}
	enginetest.DeadLetter(t, e, "dead", "g", 3)
	losing("purge dead letters", number(enginetest.Query[int64](t, db, `SELECT min(id) FROM dead_letters`), 8), func() error {
		n, err := e.PurgeDeadLetters(t.Context(), queentype.DeadQuery{Queue: "dead"})
		if n != 3 {
			t.Errorf("%d dead letters were purged, want 3", n)
		}
		return err
	})
	losing("delete", number(id, 8)+"\x00\x02", func() error { // the last argument, followed by the number of result formats
		q, err := e.DeleteQueue(t.Context(), queentype.QueueRef{Name: "lost-created"})
		if q.Name != "lost-created" {
			t.Errorf("deleted %+v", q)
		}
		return err
	})
	if rows, err := db.Queues(t.Context(), []string{"lost-created"}, nil); err != nil || len(rows) != 0 {
		t.Errorf("%v, %v: not deleted", rows, err)
	}
}
