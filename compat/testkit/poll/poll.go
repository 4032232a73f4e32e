// Package poll waits for a condition that has no event to wait on. It is for Queen's own tests only.
package poll

import (
	"context"
	"errors"
	"time"
)

// TB is the subset of testing.TB that this package uses.
type TB interface {
	Helper()
	Context() context.Context
	Fatalf(format string, args ...any)
}

// Within is a timeout other than the default, for a slower system or where the time is part of the check.
type Within time.Duration

// byDefault allows for a busy machine.
const byDefault = Within(2 * time.Minute)

// Until repeats done until it returns true. It fails the test after two minutes.
func Until(t TB, what string, done func() bool) {
	t.Helper()
	byDefault.Until(t, what, done)
}

// NoError repeats check until it returns nil. It fails the test with the last error after two minutes.
func NoError(t TB, what string, check func() error) {
	t.Helper()
	byDefault.NoError(t, what, check)
}

// Until is the function Until with this timeout.
func (w Within) Until(t TB, what string, done func() bool) {
	t.Helper()
	w.NoError(t, what, func() error {
		if !done() {
			return errors.New("the condition is false")
		}
		return nil
	})
}

// NoError is the function NoError with this timeout. It also works in a cleanup function.
func (w Within) NoError(t TB, what string, check func() error) {
	t.Helper()
	if err := w.Retry(context.WithoutCancel(t.Context()), check); err != nil {
		t.Fatalf("timed out after %s waiting for %q: %v", time.Duration(w), what, err)
	}
}

// Retry repeats check until it returns nil, the timeout passes or ctx ends. It returns the last result.
// The pauses grow with the time waited, so a short wait ends promptly and a long one costs little CPU.
func (w Within) Retry(ctx context.Context, check func() error) error {
	for began := time.Now(); ; {
		err := check()
		waited := time.Since(began)
		if err == nil || waited > time.Duration(w) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(min(time.Millisecond+waited/20, 50*time.Millisecond)):
		}
	}
}
