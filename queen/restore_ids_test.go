//go:build release

package queen_test

import (
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// A broker that has not refreshed its catalog still holds the ids of queues and
// partitions that a restore lost. Its writes must not reach queues created since.
func TestRestoreDoesNotReuseIDs(t *testing.T) {
	t.Parallel()
	s := storetest.NewServer(t)
	cfg := s.Config(t, nil)
	restore := keepFiles(t, s, cfg.Schema)
	stale := enginetest.Open(t, storetest.OpenConfig(t, cfg))
	enginetest.PushOne(t, stale, "lost", "a")
	enginetest.PushOne(t, stale, "lost-too", "a")
	restore()

	e := enginetest.Open(t, storetest.OpenConfig(t, cfg))
	enginetest.PushOne(t, e, "new", "b")
	enginetest.PushOne(t, e, "new-too", "b")
	enginetest.PushOne(t, stale, "lost", "c")
	if q, err := stale.DeleteQueue(t.Context(), queentype.QueueRef{Name: "lost-too"}); err == nil {
		t.Errorf("deleting a lost queue deleted %q", q.Name)
	}
	for _, c := range []struct{ queue, id string }{{"new", "b"}, {"new-too", "b"}, {"lost", "c"}} {
		if got := enginetest.FetchAll(t, e, c.queue, ""); len(got) != 1 || string(got[0].TransactionID) != c.id {
			t.Errorf("queue %q has %d messages, want only %q", c.queue, len(got), c.id)
		}
	}
}
