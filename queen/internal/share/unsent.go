package share

import (
	"context"
	"errors"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// NeedsRenewal reports whether the broker itself has used up so much of a lease that it must
// start again before the consumer gets it.
func NeedsRenewal(requested time.Time, lease time.Duration) bool {
	return time.Since(requested) > lease/4
}

// MaySend reports whether messages may still be sent in response to the request of ctx. counted says
// that they are a last attempt that has been counted. That attempt is sent even if the broker has
// ended the request by a shutdown or timeout: the consumer still waits, and an undo may come too late.
func MaySend(ctx context.Context, counted bool) bool {
	cause := context.Cause(ctx)
	return cause == nil || counted && (errors.Is(cause, model.ErrClosing) || errors.Is(cause, model.ErrTimedOut))
}

func attemptOf(id uuid.UUID, call *store.ShareCall, want int) *store.ShareAttempt {
	return &store.ShareAttempt{ShareKey: call.ShareKey, Call: id, Index: want, Want: call.Wants[want]}
}

func (svc *Service) undoCall(a *store.ShareAttempt) func(context.Context) error {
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
func (svc *Service) confirm(ctx context.Context, g *granted) (send bool, err error) {
	send = true
	needed := g.lastAttempt || NeedsRenewal(g.requested, time.Duration(g.origin.Want.LockMs)*time.Millisecond)
	if g.lastAttempt { // a request has at most one
		svc.Undos.Await(ctx, g.origin.Group) // the grant is refused if it counted the unsent attempts of an outage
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

// ConfirmLast is confirm for a last attempt that another broker was granted.
func (svc *Service) ConfirmLast(ctx context.Context, a *store.ShareAttempt) (send bool, err error) {
	return svc.confirm(ctx, &granted{origin: a, lastAttempt: true})
}

// confirm drops the grants that cannot be sent, and lets the caller undo the others.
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
				if a.Want.First { // possibly a last attempt, which closing the session would reject
					svc.Undos.Do(ctx, a.Group, svc.undoCall(a))
				} else {
					svc.Undos.Add(a.Group, svc.undoCall(a))
				}
			}
		}
	}
}
