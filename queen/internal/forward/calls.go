package forward

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"queenmq/queen/internal/peerlink"
	"queenmq/queen/queentype"
	"queenmq/store/delay"
)

// call sends a request to a peer and waits for the reply. It returns nil, nil if to is nil, ctx has already ended or
// the peer declines. The request has then had no effect, and the caller must run it locally. Any error wraps
// ErrOutcomeUnknown.
func (r *Router) call(ctx context.Context, to *peer, req request, o peerlink.Options) (*reply, error) {
	if to == nil || ctx.Err() != nil {
		return nil, nil //nolint:nilerr // the local engine reports the cancellation
	}
	req.CatalogChanges = r.cfg.Catalog.OwnChanges()
	encoded, err := to.link.Load().Call(ctx, encode(req), o)
	if errors.Is(err, peerlink.ErrDeclined) {
		r.metrics.declined.Inc()
		return nil, nil
	}
	if (req.Push != nil || req.Transaction != nil) && (err != nil || errors.Is(ctx.Err(), context.DeadlineExceeded)) {
		// The client is about to be told to retry. Until the lease has ended, the peer could store the write after that retry.
		delay.Sleep(context.WithoutCancel(ctx), peerlink.LeaseOver)
	}
	got := &reply{size: len(encoded)}
	if err == nil {
		err = decoder.Unmarshal(encoded, got)
	}
	if err != nil {
		r.metrics.lost.Inc()
		r.cfg.Log.Debug("a forwarded request got no reply", "broker", to.ID, "error", err)
		return nil, fmt.Errorf("%w: broker %d failed while it served this request; retry", queentype.ErrOutcomeUnknown, to.ID)
	}
	if !got.WaitEnded && req.Release == nil && req.Complete == nil {
		r.metrics.forwarded.Inc()
	}
	return got, nil
}

// Push runs the engine's Push at the preferred broker.
func (r *Router) Push(ctx context.Context, msgs []queentype.Message) []queentype.Pushed {
	got, err := r.call(ctx, r.forPush(msgs), request{Push: msgs}, peerlink.Options{})
	switch {
	case err != nil:
		return slices.Repeat([]queentype.Pushed{{Status: queentype.Failed, Offset: -1, Err: err}}, len(msgs))
	case got == nil:
		return r.cfg.Local.Push(ctx, msgs)
	}
	return convert(got.Pushed, (*pushed).value)
}

// Ack runs the engine's Ack at the broker that issued the lease.
func (r *Router) Ack(ctx context.Context, acks []queentype.Ack) []queentype.Acked {
	got, err := r.call(ctx, r.forAcks(acks...), request{Acks: acks}, peerlink.Options{})
	switch {
	case err != nil:
		return slices.Repeat([]queentype.Acked{{Err: err}}, len(acks))
	case got == nil:
		return r.cfg.Local.Ack(ctx, acks)
	}
	return convert(got.Acked, (*acked).value)
}

// Transact runs the engine's Transact at the broker that would serve the transaction's acks, or else its pushes.
func (r *Router) Transact(ctx context.Context, tx queentype.Transaction) (queentype.Transacted, error) {
	got, err := r.call(ctx, r.forTransaction(&tx), request{Transaction: &tx}, peerlink.Options{})
	switch {
	case err != nil:
		return queentype.Transacted{}, err
	case got == nil:
		return r.cfg.Local.Transact(ctx, tx)
	}
	return got.Transacted.value(), got.Err.value()
}

// Release undoes a lease at the broker that issued it, so that the pops waiting there are woken. That broker may only
// have queued the undo, so Release also runs it locally.
func (r *Router) Release(ctx context.Context, lease uuid.UUID) {
	_, _ = r.call(context.WithoutCancel(ctx), r.forLease(lease), request{Release: &lease}, peerlink.Options{})
	r.cfg.Local.Release(ctx, lease)
}
