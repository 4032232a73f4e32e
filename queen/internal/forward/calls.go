package forward

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/model"
	"queenmq/queen/internal/peerlink"
	"queenmq/queen/internal/reader"
	"queenmq/queen/queentype"
)

// call runs a request at a peer, which may be nil. Without a reply or an error, the request has had no effect
// and must run locally. An error is always ErrOutcomeUnknown.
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
	got := &reply{size: len(encoded)}
	if err == nil {
		err = decoder.Unmarshal(encoded, got)
	}
	if err != nil {
		r.metrics.lost.Inc()
		r.cfg.Log.Debug("a forwarded request got no reply", "broker", to.ID, "error", err)
		return nil, fmt.Errorf("%w: broker %d failed while it served this request; retry", model.ErrOutcomeUnknown, to.ID)
	}
	if !got.WaitEnded && req.Release == nil {
		r.metrics.forwarded.Inc()
	}
	return got, nil
}

// Push is the engine's Push at the preferred broker.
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

// Ack is the engine's Ack at the broker that issued the lease.
func (r *Router) Ack(ctx context.Context, acks []queentype.Ack) []queentype.Acked {
	got, err := r.call(ctx, r.forAcks(ctx, acks...), request{Acks: acks}, peerlink.Options{})
	switch {
	case err != nil:
		return slices.Repeat([]queentype.Acked{{Err: err}}, len(acks))
	case got == nil:
		return r.cfg.Local.Ack(ctx, acks)
	}
	return convert(got.Acked, (*acked).value)
}

// Transact is the engine's Transact at the broker for its acks or pushes.
func (r *Router) Transact(ctx context.Context, tx queentype.Transaction) (queentype.Transacted, error) {
	got, err := r.call(ctx, r.forTransaction(ctx, &tx), request{Transaction: &tx}, peerlink.Options{})
	switch {
	case err != nil:
		return queentype.Transacted{}, err
	case got == nil:
		return r.cfg.Local.Transact(ctx, tx)
	}
	return got.Transacted.value(), got.Err.value()
}

// Release is the engine's Release at the broker that issued the lease. It is idempotent, so a lost call is repeated here.
func (r *Router) Release(ctx context.Context, lease uuid.UUID) {
	got, _ := r.call(context.WithoutCancel(ctx), r.forLease(lease), request{Release: &lease}, peerlink.Options{})
	if got == nil {
		r.cfg.Local.Release(ctx, lease)
	}
}

// Pop is the engine's Pop at the preferred broker. If that broker stops or fails, the pop spends the rest of its
// wait at the next one.
func (r *Router) Pop(ctx context.Context, pop queentype.PopRequest) ([]queentype.Popped, error) {
	deadline := time.Now().Add(pop.Wait)
	for to := r.forPop(&pop); to != nil; {
		got, err := r.popAt(ctx, to, pop)
		pop.Wait = max(0, time.Until(deadline))
		if got != nil && got.Acked != nil {
			pop.Acks.Results = convert(got.Acked, (*acked).value)
			pop.Acks = nil
		}
		switch {
		case err != nil && pop.Acks != nil:
			pop.Acks.Results = slices.Repeat([]queentype.Acked{{Err: err}}, len(pop.Acks.Acks))
			return nil, err
		case err != nil && pop.AutoAck:
			return nil, err
		case err != nil: // a lease that it may have taken expires
			if to.ready() {
				return nil, err // the reply was unusable, and the next one would be too
			}
			to = r.forPop(&pop)
		case got == nil, concernsOneBroker(got.Err.value()):
			to = nil
		case got.Err != nil && ctx.Err() != nil:
			return nil, fmt.Errorf("pop: %w", context.Cause(ctx))
		case got.WaitEnded && !isClosed(r.cfg.Stopping):
			to = r.forPop(&pop)
		default:
			return convert(got.Popped, (*popped).value), got.Err.value()
		}
	}
	return r.cfg.Local.Pop(ctx, pop)
}

// concernsOneBroker reports an error of a pop that has leased nothing, and that another broker may not have.
func concernsOneBroker(err error) bool {
	return errors.Is(err, model.ErrOverloaded) || errors.Is(err, model.ErrClosing) || errors.Is(err, model.ErrObjectStore)
}

// popAt is call for a pop, whose reply counts against this broker's response memory. As in a local pop, the
// response shrinks if memory is scarce, and a waiting pop holds none.
func (r *Router) popAt(ctx context.Context, to *peer, pop queentype.PopRequest) (*reply, error) {
	room, memory := pop.Room, r.cfg.Responses
	if room == nil {
		room = &queentype.AnswerRoom{}
		defer room.Release()
	}
	pop.Room = nil
	if pop.MaxBytes > 0 {
		pop.MaxBytes = max(1, memory.Available(reader.DecodedSizeFactor*pop.MaxBytes)/reader.DecodedSizeFactor)
	}
	const copies = 2 // the decoded messages and their JSON
	held := 0
	got, err := r.call(ctx, to, request{Pop: &pop}, peerlink.Options{EndWait: r.cfg.Stopping, BeforeLarge: func(size int) {
		held = copies * size
		granted, _ := memory.Reserve(ctx, room, held) // dropping the reply instead would lose the messages of an AutoAck
		memory.Adjust(room, granted, held)
	}})
	used := 0
	if got != nil && len(got.Popped) > 0 {
		used = copies * got.size
	}
	memory.Adjust(room, held, used)
	return got, err
}
