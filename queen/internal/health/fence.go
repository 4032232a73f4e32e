package health

import (
	"context"
	"errors"
	"time"

	"queenmq/store"
)

// Fence returns the context for one attempt of a write. PostgreSQL refuses the attempt if it arrives after the
// heartbeat has expired, or after the time that sendBy returns, unless that is zero. Both are read when the attempt
// has its connection. After Fence, the caller must check that the write's term has not ended.
func (w *Watch) Fence(ctx context.Context, sendBy func() time.Time) (context.Context, error) {
	first := w.Now()
	if err := first.checkHeartbeat(); err != nil || first.resigned {
		return ctx, err
	}
	return store.WithWriteDeadline(ctx, func() time.Time {
		s, valid := w.Now(), store.BrokerDeadAfter
		if first.Term.Err() != nil {
			s = first // a later term's heartbeat does not cover this write
		}
		if by := sendBy(); !by.IsZero() {
			valid = min(valid, by.Sub(s.heartbeat.local)-s.heartbeat.roundTrip)
		}
		return s.heartbeat.database.Add(valid)
	}), nil
}

// checkHeartbeat returns ErrNoHeartbeat if the heartbeat has expired, so that no write may be sent. Without a
// synchronous standby, it would be stored but never confirmed, and each of the client's retries would add a copy.
func (s *Snapshot) checkHeartbeat() error {
	switch {
	case s.resigned || time.Since(s.heartbeat.local) < store.BrokerDeadAfter:
		return nil
	case errors.Is(s.Failure, store.ErrOutcomeUnknown): // that is the heartbeat's outcome, not the write's
		return ErrNoHeartbeat
	}
	return errors.Join(ErrNoHeartbeat, s.Failure)
}

type (
	termKey  struct{}
	leaseKey struct{}
)

// WithTerm records the current term for a request that may wait before its first attempt.
func (w *Watch) WithTerm(ctx context.Context) context.Context {
	return context.WithValue(ctx, termKey{}, w.Now().Term)
}

// TermOf returns the term that WithTerm has recorded, or else the current one.
func (w *Watch) TermOf(ctx context.Context) context.Context {
	if term, ok := ctx.Value(termKey{}).(context.Context); ok {
		return term
	}
	return w.Now().Term
}

// WithLease marks a request that another broker has forwarded. lease returns the time until which that broker will
// certainly not tell its client to retry.
func WithLease(ctx context.Context, lease func() time.Time) context.Context {
	return context.WithValue(ctx, leaseKey{}, lease)
}

// SendBy returns the time from which the client of a request may be told to retry, or zero if there is no such time.
// A write that PostgreSQL ran later could follow the client's next ones.
func SendBy(request context.Context) time.Time {
	deadline, _ := request.Deadline()
	if lease, forwarded := request.Value(leaseKey{}).(func() time.Time); forwarded {
		return Earlier(deadline, lease())
	}
	return deadline
}

// Earlier returns the earlier of two deadlines, where zero means none.
func Earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
