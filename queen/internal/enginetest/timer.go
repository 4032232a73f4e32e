package enginetest

import (
	"errors"
	"fmt"
	"testing"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/queentype"
)

// Schedule runs timer operations and fails the test on an error.
func Schedule(t *testing.T, e *Broker, ops ...queentype.TimerOp) []queentype.TimerResult {
	t.Helper()
	got, err := e.Timers(t.Context(), ops)
	if err != nil {
		t.Fatal(err)
	}
	return got
}

// UntilFired runs the task that fires timers until a queue has none.
func UntilFired(t *testing.T, e *Broker, queue string) {
	t.Helper()
	poll.Until(t, "the timers of "+queue+" have fired", func() bool {
		_ = e.Background.RunRound(t.Context(), "timers") // another queue's timers may fail
		page, _, err := e.ListTimers(t.Context(), queue, "", 0, false, nil)
		if err != nil {
			t.Fatal(err)
		}
		return len(page) == 0
	})
}

// UntilStored waits until a partition has n messages, and returns them.
func UntilStored(t *testing.T, e *Broker, queue, partition string, n int) (stored []queentype.StoredMessage) {
	t.Helper()
	poll.Until(t, fmt.Sprintf("%s/%s has %d messages", queue, partition, n), func() bool {
		parts, _, err := e.Partitions(t.Context(), queue, 0, 0)
		if err != nil && !errors.Is(err, queentype.ErrUnknownQueue) {
			t.Fatal(err)
		}
		for _, p := range parts {
			if p.Name == partition && p.LogEnd > int64(n) {
				t.Fatalf("%s/%s ends at %d, want %d", queue, partition, p.LogEnd, n)
			}
			if p.Name == partition && p.LogEnd == int64(n) {
				stored = FetchAll(t, e, queue, partition)
				return len(stored) == n
			}
		}
		return false
	})
	return stored
}
