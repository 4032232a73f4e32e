package dbcall

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"queenmq/queen/internal/health"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
)

// Retrier retries idempotent store calls with exponential backoff. UntilAvailable needs Health.
type Retrier struct {
	DB     *store.DB
	Log    *slog.Logger
	Health *health.Watch
	// WriteTimeout limits how long a call is retried, and CallTimeout each attempt.
	WriteTimeout, CallTimeout time.Duration
	// FollowsRequests lets a request with a later deadline be retried for longer than WriteTimeout.
	FollowsRequests bool
	Backoff         delay.Backoff

	stopped atomic.Pointer[time.Time]
}

const (
	// reportMargin is how long before a request's deadline its retries end, so that the client learns why they have failed.
	reportMargin = 1500 * time.Millisecond
	// retryTimeMax limits how long a client can make a write hold its memory.
	retryTimeMax = 5 * time.Minute
)

// Deadline returns the time until which the write of a request that arrives now is retried.
func (r *Retrier) Deadline(request context.Context) time.Time {
	wait := r.WriteTimeout
	if deadline, ok := request.Deadline(); ok && r.FollowsRequests {
		wait = max(wait, min(time.Until(deadline)-reportMargin, retryTimeMax))
	}
	return time.Now().Add(wait)
}

// Stop limits all further retries to WriteTimeout, so that a shutdown does not wait for the clients' timeouts.
func (r *Retrier) Stop() { r.stopped.CompareAndSwap(nil, new(time.Now())) }

// Unstopped returns a copy on which Stop has no effect.
func (r *Retrier) Unstopped() *Retrier {
	return &Retrier{DB: r.DB, Log: r.Log, Health: r.Health, WriteTimeout: r.WriteTimeout, CallTimeout: r.CallTimeout, FollowsRequests: r.FollowsRequests, Backoff: r.Backoff}
}

func (r *Retrier) stoppedLongAgo() bool {
	stopped := r.stopped.Load()
	return stopped != nil && time.Since(*stopped) > r.WriteTimeout
}

// GivesUp reports whether a write that began at began, with a deadline from [Retrier.Deadline], is not retried after err.
// unknown means that an attempt may have been stored, which is worth finding out until the last moment.
func (r *Retrier) GivesUp(err error, unknown bool, began, deadline time.Time) bool {
	if unknown && r.FollowsRequests {
		deadline = deadline.Add(reportMargin)
	}
	full := errors.Is(err, store.ErrStorageFull) // that is a failure, and no delay
	return r.stoppedLongAgo() || store.IsDiskReserve(err) || full && time.Since(began) > r.WriteTimeout || time.Now().After(deadline)
}

// Attempt returns the context of one call that commits.
func (r *Retrier) Attempt(ctx context.Context) (context.Context, context.CancelFunc) {
	timeout := r.CallTimeout
	if r.Health != nil {
		timeout = r.Health.Now().Timeout(timeout)
	}
	return context.WithTimeout(ctx, timeout)
}

// WhileUnavailable repeats a lookup that fails for lack of the database, until deadline passes or ctx ends.
func (r *Retrier) WhileUnavailable(ctx context.Context, deadline time.Time, lookup func() error) error {
	for retries := 0; ; retries++ {
		err := lookup()
		if !IsAway(err) || r.GivesUp(nil, false, time.Time{}, deadline) {
			return err
		}
		delay.Sleep(ctx, r.Backoff.Delay(retries))
		if ctx.Err() != nil {
			return err
		}
	}
}

// UntilAvailable retries an idempotent call while its outcome is unknown or the database
// is unavailable or full, until its Deadline passes or ctx is done. again is true once an
// earlier attempt may have committed or still be in flight. The attempts are fenced; see package health.
func (r *Retrier) UntilAvailable(ctx context.Context, verb string, call func(ctx context.Context, again bool) error) error {
	began, deadline := time.Now(), r.Deadline(ctx)
	term, unknown := r.Health.TermOf(ctx), false
	for retries := 0; ; retries++ {
		attempt, cancel := r.Attempt(ctx)
		attempt, err := r.Health.Fence(attempt, func() time.Time { return health.SendBy(ctx) })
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
		if !retry || ctx.Err() != nil || r.GivesUp(err, unknown, began, deadline) {
			if unknown {
				return fmt.Errorf("%w: the database did not confirm in time; retry", queentype.ErrOutcomeUnknown)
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

// UntilKnown retries an idempotent call until its outcome is known or its Deadline passes. A canceled request is still
// retried for WriteTimeout. Unlike UntilAvailable, it retries only after an unknown outcome, or after a timeout while
// commits are slow.
func (r *Retrier) UntilKnown(request context.Context, call func(context.Context) error) error {
	began := time.Now()
	ctx, cancel := context.WithDeadline(context.WithoutCancel(request), r.Deadline(request))
	defer cancel()
	var unknown error
	for retries := 0; ; retries++ {
		one, done := r.Attempt(ctx)
		err := call(one)
		done()
		if errors.Is(err, store.ErrOutcomeUnknown) {
			unknown = err
		}
		waits := request.Err() == nil && r.timedOutBehindCommits(err)
		if err == nil || unknown == nil && !waits || isDefinitive(err) {
			return err
		}
		delay.Sleep(ctx, r.Backoff.Delay(retries))
		if ctx.Err() != nil || r.stoppedLongAgo() || request.Err() != nil && time.Since(began) >= r.WriteTimeout {
			return cmp.Or(unknown, err)
		}
	}
}

// timedOutBehindCommits reports whether a call has probably waited in vain for a connection or a lock that a slow
// commit holds.
func (r *Retrier) timedOutBehindCommits(err error) bool {
	if r.Health == nil || !errors.Is(err, store.ErrUnavailable) || !r.Health.Now().Slow {
		return false
	}
	if state := sqlState(err); state != "" {
		return state == lockTimeout || state == statementTimeout
	}
	return errors.Is(err, context.DeadlineExceeded)
}

const lockTimeout, statementTimeout = "55P03", "57014"

// IsLockTimeout reports whether a call has waited in vain for a lock.
func IsLockTimeout(err error) bool { return sqlState(err) == lockTimeout }

// IsDenied reports whether the role lacks a privilege for a call.
func IsDenied(err error) bool { return sqlState(err) == "42501" }

// sqlState returns the code of an error from PostgreSQL, or "".
func sqlState(err error) string {
	var server interface{ SQLState() string }
	if errors.As(err, &server) {
		return server.SQLState()
	}
	return ""
}

// AwaitStandby returns once PostgreSQL's synchronous standby, if there is one, has every
// commit that was visible before the call. Reads can see commits that are not replicated
// yet, so call it before responding to a write with "already done" or "not found" from a
// read alone. The Engine's own write methods do so themselves.
func (r *Retrier) AwaitStandby(ctx context.Context) error {
	ctx, cancel := r.Attempt(ctx)
	defer cancel()
	return Wrap("wait for the standby", r.DB.AwaitStandby(ctx))
}
