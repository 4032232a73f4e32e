package share

import (
	"context"
	"errors"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/health"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// NeedsRenewal reports whether more than a quarter of a lease has passed inside the broker. The lease must then be
// renewed before the consumer gets it.
func NeedsRenewal(requested time.Time, lease time.Duration) bool {
	return time.Since(requested) > lease/4
}

// MaySend reports whether messages may still be sent in response to the request of ctx. counted says
// that they are a last attempt that has been counted. That attempt is sent even if the broker has
// ended the request by a shutdown, by a timeout or because it was cut off: the consumer still waits, and an undo may come too late.
func MaySend(ctx context.Context, counted bool) bool {
	cause := context.Cause(ctx)
	return cause == nil || counted && (errors.Is(cause, queentype.ErrClosing) || errors.Is(cause, queentype.ErrTimedOut) || errors.Is(cause, health.ErrCutOff))
}

func attemptOf(id uuid.UUID, call *store.ShareCall, want int) *store.ShareAttempt {
	return &store.ShareAttempt{ShareKey: call.ShareKey, Call: id, Index: want, Want: call.Wants[want]}
}

func (svc *RecordLocks) undoCall(a *store.ShareAttempt) func(context.Context) error {
	return func(ctx context.Context) error {
		if err := svc.db.UndoShare(ctx, a); err != nil {
			return err
		}
		log := svc.Invalidate(a.ShareKey)
		if log != nil {
			svc.cfg.OnReleased(a.Group, log)
		}
		return nil
	}
}

// confirm is the last step before granted records are sent. It needs a commit only for a last
// attempt or a late grant. If it returns false, the grant is undone and must not be sent.
func (svc *RecordLocks) confirm(ctx context.Context, g *granted) (send bool, err error) {
	send = true
	needed := g.lastAttempt || NeedsRenewal(g.requested, time.Duration(g.origin.Want.LockMs)*time.Millisecond)
	if g.lastAttempt { // a request has at most one last attempt, so it waits only once
		// After an outage, the delivery count may include attempts that were never sent. Undo those first, so that SQL
		// refuses to confirm a grant that is not really the last attempt.
		svc.Undos.Await(ctx, g.origin.Group)
	}
	if needed && ctx.Err() == nil {
		g.counted = g.lastAttempt
		err = svc.cfg.Retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
			send, err = svc.db.ConfirmShare(ctx, g.origin)
			return err
		})
		if errors.Is(err, store.ErrOutcomeUnknown) {
			send, err = true, nil // the attempt may have been counted
		}
	}
	send = send && MaySend(ctx, g.counted)
	if !send {
		svc.Undos.Do(ctx, g.origin.Group, svc.undoCall(g.origin))
	}
	return send, dbcall.Wrap("acquire records", err)
}

// ConfirmLast counts the last attempt of a forwarded pop, which another broker has leased. If it returns false, the
// grant is undone and must not be sent.
func (svc *RecordLocks) ConfirmLast(ctx context.Context, a *store.ShareAttempt) (send bool, err error) {
	return svc.confirm(ctx, &granted{origin: a, lastAttempt: true})
}

// confirm removes the grants that cannot be sent from the result. It sets result.Unsent, with which the caller undoes
// the other grants if it fails to send the response.
func (f *fetch) confirm(ctx context.Context) {
	var sent []*store.ShareAttempt
	for i, g := range f.grants {
		send, err := f.svc.confirm(ctx, g)
		if send {
			sent = append(sent, g.origin)
		} else {
			*f.results[i] = queentype.ShareFetched{Err: err}
		}
	}
	if svc := f.svc; sent != nil {
		f.result.Unsent = func() {
			for _, a := range sent {
				// The response's first grant may be a last attempt. It is undone at once, because closing the session
				// would reject its record.
				if a.Want.First {
					svc.Undos.Do(ctx, a.Group, svc.undoCall(a))
				} else {
					svc.Undos.Add(a.Group, svc.undoCall(a))
				}
			}
		}
	}
}
