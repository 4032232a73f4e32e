package enginetest

import (
	"errors"
	"testing"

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

// UntilFired waits until a queue has no timers.
func UntilFired(t *testing.T, e *Broker, queue string) {
	t.Helper()
	ctx, cancel := ContextWithTimeout()
	defer cancel()
	for {
		page, _, err := e.ListTimers(ctx, queue, "", 0, false, nil)
		if err != nil {
			t.Fatal(err)
		}
		if len(page) == 0 {
			return
		}
	}
}

// UntilStored waits until a partition has n messages, and returns them.
func UntilStored(t *testing.T, e *Broker, queue, partition string, n int) []queentype.StoredMessage {
	t.Helper()
	ctx, cancel := ContextWithTimeout()
	defer cancel()
	for {
		parts, _, err := e.Partitions(ctx, queue, 0, 0)
		if err != nil && !errors.Is(err, queentype.ErrUnknownQueue) {
			t.Fatal(err)
		}
		for _, p := range parts {
			if p.Name == partition && p.LogEnd == int64(n) {
				return untilRead(t, e, queue, partition, n)
			}
			if p.Name == partition && p.LogEnd > int64(n) {
				t.Fatalf("%s/%s ends at %d, want %d", queue, partition, p.LogEnd, n)
			}
		}
	}
}

func untilRead(t *testing.T, e *Broker, queue, partition string, n int) []queentype.StoredMessage {
	t.Helper()
	for {
		if got := FetchAll(t, e, queue, partition); len(got) == n {
			return got
		}
	}
}
