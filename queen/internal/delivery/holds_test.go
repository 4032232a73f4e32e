package delivery

import (
	"testing"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
)

func TestWaitingPopsTryALimitedQueueOneAtATime(t *testing.T) {
	rs, q := NewReadySet(), &catalog.Queue{ID: 1}
	s, _, _ := rs.enter(popKey{queue: "q", group: "g"}, popStart{})
	for id := range int64(9) {
		rs.add(s, &catalog.Partition{ID: id, Queue: q})
	}
	early := time.Now().Add(-time.Millisecond)
	wantTries := func(when string, want int) {
		t.Helper()
		tries := 0
		for range 3 {
			tries += len(rs.take(s, 1, early))
		}
		if tries != want {
			t.Errorf("%s: %d of 3 waiting pops tried, want %d", when, tries, want)
		}
	}
	refused := time.Now()
	rs.limited(s, q, refused)
	rs.tried(s, refused)
	rs.OnSettled("other")
	wantTries("after the refusal", 0)
	if len(rs.take(s, 1, refused.Add(time.Millisecond))) != 1 {
		t.Error("a later pop was held")
	}
	rs.OnSettled("g")
	wantTries("after an ack", 1)
	rs.tried(s, refused.Add(time.Millisecond))
	wantTries("after a grant", 1)
	rs.tick(time.Now().Add(holdKept + limitRecheck))
	wantTries("long after the refusal", 3)

	q.Desc.Store(&queentype.Queue{Options: queentype.QueueOptions{MaxLeased: 1}})
	s.queues = []*catalog.Queue{q}
	for _, c := range []struct {
		after time.Duration
		want  bool
	}{{0, true}, {yieldEvery / 2, false}, {yieldEvery, true}} {
		if got := rs.takeYield(s, refused.Add(c.after)); got != c.want {
			t.Errorf("yield after %v: %t", c.after, got)
		}
	}
}
