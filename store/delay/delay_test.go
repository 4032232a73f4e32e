package delay

import (
	"context"
	"math"
	"testing"
	"testing/synctest"
	"time"
)

func TestSleepEndsWithItsDurationOrItsContext(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		for _, want := range []time.Duration{2 * time.Second, time.Second, 0} {
			began := time.Now()
			err := Sleep(ctx, 2*time.Second)
			if got := time.Since(began); got != want || (err == nil) != (want == 2*time.Second) {
				t.Errorf("slept for %v with the error %v, want %v", got, err, want)
			}
		}
	})
}

func TestBackoffDoublesUpToItsMaximum(t *testing.T) {
	t.Parallel()
	b := Backoff{Min: 5, Max: 30}
	for retry, want := range map[int]time.Duration{0: 5, 1: 10, 2: 20, 3: 30, 4: 30, math.MaxInt: 30} {
		if got := b.Delay(retry); got != want {
			t.Errorf("retry %d waits for %v, want %v", retry, got, want)
		}
	}
}
