package forward

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/delivery"
	"queenmq/queen/internal/peerlink"
	"queenmq/queen/internal/reader"
	"queenmq/queen/queentype"
	"queenmq/store"
)

const (
	// popForwardsMax limits how many times one pop is forwarded. After that, the pop runs locally.
	popForwardsMax = 4
	// memoryWaitMax limits the wait for memory to receive a reply. It is short, because the reply's messages are
	// already leased.
	memoryWaitMax = 100 * time.Millisecond
)

// Pop runs the engine's Pop at the preferred broker. If that broker stops or fails, the pop spends the rest of its wait
// at the next broker in the order of preference.
func (r *Router) Pop(ctx context.Context, pop queentype.PopRequest) ([]queentype.Popped, error) {
	arrived, wait := time.Now(), pop.Wait
	for range popForwardsMax {
		to := r.forPop(&pop)
		if to == nil {
			break
		}
		got, err := r.popAt(ctx, to, pop, time.Since(arrived))
		pop.Wait = max(0, wait-time.Since(arrived))
		if err != nil && pop.Acks != nil {
			pop.Acks.Results = slices.Repeat([]queentype.Acked{{Err: err}}, len(pop.Acks.Acks))
			return nil, err
		}
		if err != nil {
			continue
		}
		if got != nil && got.Acked != nil {
			pop.Acks.Results = convert(got.Acked, (*acked).value)
			pop.Acks = nil
		}
		if got == nil || isBrokerSpecific(got.Err.value()) {
			break
		}
		batches, err := r.takeOver(ctx, to, got)
		if len(batches) == 0 && ctx.Err() != nil {
			return nil, fmt.Errorf("pop: %w", context.Cause(ctx))
		}
		if again := got.WaitEnded || len(got.Popped) > 0; len(batches) > 0 || err != nil || !again || isClosed(r.cfg.Stopping) {
			return batches, err
		}
	}
	batches, _, err := r.cfg.Delivery.PopFrom(ctx, ctx, pop, delivery.Origin{Age: time.Since(arrived)})
	return batches, err
}

// isBrokerSpecific reports whether a pop's error may be specific to the broker that served it. Such a pop has leased
// nothing, so it can be retried locally.
func isBrokerSpecific(err error) bool {
	return errors.Is(err, queentype.ErrOverloaded) || errors.Is(err, queentype.ErrClosing) ||
		errors.Is(err, queentype.ErrObjectStore) || errors.Is(err, queentype.ErrNewerSegment)
}

// popAt forwards a pop to a peer, with the same results as call. The reply counts against this broker's response
// memory. As in a local pop, the response shrinks if memory is scarce, and a waiting pop holds no memory.
func (r *Router) popAt(ctx context.Context, to *peer, pop queentype.PopRequest, age time.Duration) (*reply, error) {
	room, memory := pop.Room, r.cfg.Responses
	if room == nil {
		room = &queentype.AnswerRoom{}
		defer room.Release()
	}
	pop.Room = nil
	if pop.MaxBytes > 0 {
		pop.MaxBytes = max(1, memory.Available(reader.DecodedSizeFactor*pop.MaxBytes)/reader.DecodedSizeFactor)
	}
	ids := delivery.LeaseIDs{Ordered: uuid.Must(uuid.NewV7()), Unordered: store.NewUnorderedLease()}
	const copies = 2 // the decoded messages and their JSON
	held, used, fits := 0, 0, true
	reserve := func(size int) {
		ctx, cancel := context.WithTimeout(ctx, memoryWaitMax)
		defer cancel()
		granted, err := memory.Reserve(ctx, room, copies*size)
		held, fits = copies*size, err == nil
		memory.Adjust(room, granted, held)
	}
	got, err := r.call(ctx, to, request{Pop: &pop, Origin: &delivery.Origin{Age: age, Leases: &ids}}, peerlink.Options{EndWait: r.cfg.Stopping, BeforeLarge: reserve})
	switch {
	case err != nil:
		r.cfg.Delivery.Abandon(ctx, ids)
	case got == nil || len(got.Popped) == 0:
	case fits:
		used = copies * got.size
	default:
		r.Release(ctx, got.Handover.Lease)
		got.Popped, got.Err = nil, errorOf(queentype.ErrOverloaded)
	}
	memory.Adjust(room, held, used)
	return got, err
}

// takeOver takes the irreversible steps of a forwarded pop, now that this broker has the messages. It counts a last
// permitted delivery, and completes the batches of an AutoAck pop. It returns the batches to send to the client.
func (r *Router) takeOver(ctx context.Context, from *peer, got *reply) ([]queentype.Popped, error) {
	if len(got.Popped) == 0 {
		return nil, got.Err.value()
	}
	h := &got.Handover.Handover
	batches, err := r.cfg.Delivery.Confirm(ctx, h, got.batches())
	if len(batches) == 0 {
		r.Release(ctx, h.Lease)
	}
	if len(batches) == 0 || h.AutoAck == nil {
		return batches, err
	}
	done, lost := r.call(ctx, from, request{Complete: h}, peerlink.Options{})
	if done != nil {
		return r.cfg.Delivery.KeepCompleted(ctx, h, batches, done.Numbers, done.Err.value())
	}
	completed, err := r.cfg.Delivery.Complete(ctx, h)
	if lost != nil { // the peer may have completed the batches, so they must be sent
		return batches, nil //nolint:nilerr // an error would lose the messages
	}
	return r.cfg.Delivery.KeepCompleted(ctx, h, batches, completed, err)
}
