package dbcall

import (
	"testing"
	"time"
)

func TestWaitingDoesNotCountAsWork(t *testing.T) {
	for n, want := range map[int]time.Duration{1: 5040 * time.Microsecond, 100_000: time.Second} {
		if got := EstimateWork(time.Second, n); got != want {
			t.Errorf("a 1s scan of %d partitions counts as %v, want %v", n, got, want)
		}
	}
	if got := EstimateWork(time.Millisecond, 1); got != time.Millisecond {
		t.Errorf("a scan of 1ms counts as %v", got)
	}
}
