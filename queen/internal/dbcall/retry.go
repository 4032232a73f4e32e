package dbcall

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"queenmq/queen/internal/delay"
	"queenmq/queen/internal/healthwatch"
	"queenmq/queen/internal/model"
	"queenmq/store"
)

// Retrier retries idempotent store calls with exponential backoff. Only UntilAvailable
// needs Health.
type Retrier struct {
	DB     *store.DB
	Log    *slog.Logger
	Health *healthwatch.Watch
	// WriteTimeout limits how long a call is retried, and CallTimeout each attempt.
	WriteTimeout, CallTimeout time.Duration
	Backoff                   delay.Backoff
}

// UntilAvailable retries an idempotent call while its outcome is unknown or the database
// is unavailable or full, until WriteTimeout passes or ctx is done. again is true once an
// earlier attempt may have committed or still be in flight. The attempts are fenced; see package healthwatch.
func (r *Retrier) UntilAvailable(ctx context.Context, verb string, call func(ctx context.Context, again bool) error) error {
	deadline := time.Now().Add(r.WriteTimeout)
	term, unknown := r.Health.TermOf(ctx), false
	for retries := 0; ; retries++ {
		attempt, cancel := context.WithTimeout(ctx, r.CallTimeout)
		attempt, err := r.Health.Fence(attempt)
		err = cmp.Or(context.Cause(term), err)
		if err == nil {
			err = call(attempt, unknown)
		}
		cancel()
		if err == nil {
			return nil
		}
		unknown = unknown || errors.Is(err, store.ErrOutcomeUnknown)
		retry := errors.Is(err, store.ErrOutcomeUnknown) || errors.Is(err, store.ErrUnavailable) || errors.Is(err, store.ErrStorageFull)
		if !retry || store.IsDiskReserve(err) || ctx.Err() != nil || time.Now().After(deadline) {
			if unknown {
				return fmt.Errorf("%w: the database did not confirm in time; retry", model.ErrOutcomeUnknown)
			}
			if !retry && term.Err() == nil {
				r.Log.Error(verb+" failed", "error", err)
			}
			return Wrap(verb, err)
		}
		r.Log.Debug(verb+" failed; retrying", "error", err)
		delay.Sleep(ctx, r.Backoff.Delay(retries))
	}
}

// UntilKnown retries an idempotent call until its outcome is known or WriteTimeout passes,
// even if ctx is canceled. Unlike UntilAvailable, it retries only after an unknown
// outcome.
func (r *Retrier) UntilKnown(ctx context.Context, call func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.WriteTimeout)
	defer cancel()
	var unknown error
	for retries := 0; ; retries++ {
		one, done := context.WithTimeout(ctx, r.CallTimeout)
		err := call(one)
		done()
		if errors.Is(err, store.ErrOutcomeUnknown) {
			unknown = err
		}
		if err == nil || unknown == nil || isDefinitive(err) {
			return err
		}
		delay.Sleep(ctx, r.Backoff.Delay(retries))
		if ctx.Err() != nil {
			return unknown
		}
	}
}
