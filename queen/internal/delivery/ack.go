package delivery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Ack returns one result per ack, in order. All acks share one idempotent SQL call, which
// is retried until its outcome is known. Each cursor succeeds or fails independently.
func (svc *Leases) Ack(ctx context.Context, acks []queentype.Ack) []queentype.Acked {
	out := make([]queentype.Acked, len(acks))
	cursors := svc.ResolveAcks(ctx, acks, out)
	svc.confirmUnresolvable(ctx, out)
	svc.applyAll(ctx, cursors, out)
	svc.acceptRepeated(ctx, acks, out)
	return out
}

// applyAll stores resolved acks and writes their results to out.
func (svc *Leases) applyAll(ctx context.Context, cursors []CursorAcks, out []queentype.Acked) {
	for len(cursors) > 0 {
		cursors = svc.applyAcks(ctx, cursors, out)
	}
}

// applyAcks stores acks and writes their results to out. It returns the acks of unordered
// groups that were refused only because of another message in the request.
func (svc *Leases) applyAcks(ctx context.Context, cursors []CursorAcks, out []queentype.Acked) (again []CursorAcks) {
	rows := make([]store.CursorAck, len(cursors))
	for i := range cursors {
		rows[i] = cursors[i].CursorAck
	}
	results, err := svc.ackUntilKnown(ctx, rows)
	for i, c := range cursors {
		var v store.Acked
		if err == nil {
			v = results[i]
		}
		failed := err
		switch {
		case err != nil:
			failed = dbcall.Wrap("ack", err)
		case v.Err != nil:
			failed = AckError(&c.CursorAck, v.Err)
		}
		if v.Err != nil && v.Unordered && len(c.Offsets) > 1 {
			held, err := svc.stillLeased(ctx, &c)
			failed = cmp.Or(err, failed)
			if len(held.Index) > 0 && len(held.Index) < len(c.Index) {
				again = append(again, held)
			}
		}
		ended := svc.endedResults(ctx, &c, v.Canceled)
		for n, at := range c.Index {
			out[at].Err = failed
			out[at].Dead = failed == nil && slices.Contains(v.Dead, c.Offsets[n])
			out[at].Held = failed == nil && slices.Contains(v.Held, c.Offsets[n])
			out[at].NoReceipt = failed == nil && slices.Contains(v.NoReceipt, c.Offsets[n])
			if result, ok := ended[c.Offsets[n]]; ok {
				out[at] = queentype.Acked{Err: result}
			}
		}
	}
	return again
}

// confirmUnresolvable replaces ErrUnresolvable with a retriable error while PostgreSQL's standby is missing. The
// earlier ack that completed the message could still be lost in a failover.
func (svc *Leases) confirmUnresolvable(ctx context.Context, out []queentype.Acked) {
	unresolvable := func(a queentype.Acked) bool { return errors.Is(a.Err, queentype.ErrUnresolvable) }
	if !slices.ContainsFunc(out, unresolvable) {
		return
	}
	if err := svc.retrier.AwaitStandby(ctx); err != nil {
		for i := range out {
			if unresolvable(out[i]) {
				out[i].Err = err
			}
		}
	}
}

// ackUntilKnown applies acks in lock order and reports ended leases to the ready set.
func (svc *Leases) ackUntilKnown(ctx context.Context, acks []store.CursorAck) ([]store.Acked, error) {
	order := make([]int, len(acks))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int {
		return cmp.Or(cmp.Compare(acks[a].Partition, acks[b].Partition), cmp.Compare(acks[a].Group, acks[b].Group))
	})
	sorted := make([]store.CursorAck, len(acks))
	for i, at := range order {
		sorted[i] = acks[at]
	}
	results, err := svc.storeAcks(ctx, sorted)
	if err != nil {
		return nil, err
	}
	out := make([]store.Acked, len(acks))
	for i, at := range order {
		v := results[i]
		out[at] = v
		svc.readySet.OnSettled(sorted[i].Group)
		// A refused ack can also bring the news that the lease has ended, as after the transaction of queen sink.
		if !v.Live && (v.Err == nil || !v.Unordered && errors.Is(v.Err, store.ErrLeaseLost)) {
			svc.LeaseEnded(sorted[i].Group, sorted[i].Partition, v)
		}
	}
	return out, nil
}

// storeAcks runs the SQL call for sorted acks until its outcome is known.
func (svc *Leases) storeAcks(ctx context.Context, acks []store.CursorAck) (results []store.Acked, err error) {
	if fast := svc.fastAckOf(&acks[0]); len(acks) == 1 && fast != nil {
		svc.sendFast(ctx, fast)
		decided := svc.recordFastAck(fast)
		if decided {
			return []store.Acked{*cmp.Or(fast.Result, &store.Acked{})}, fast.Err
		}
	}
	if len(acks) == 1 && store.IsUnorderedLease(acks[0].Lease) {
		result, done, err := svc.cfg.Shares.AckLease(ctx, &acks[0])
		if done {
			return []store.Acked{result}, err
		}
	}
	call := uuid.Must(uuid.NewV7())
	err = svc.retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		results, err = svc.db.Ack(ctx, call, acks)
		return err
	})
	return results, err
}

// LeaseEnded tells the ready set that a group's lease on a partition has ended.
func (svc *Leases) LeaseEnded(group string, partition int64, v store.Acked) {
	if v.Unordered {
		svc.returned(group, partition)
		return
	}
	svc.readySet.acked(group, partition, v.Next, v.Wait)
}

// Settled tells the ready set that a group has acknowledged messages.
func (svc *Leases) Settled(group string) { svc.readySet.OnSettled(group) }

// AckError translates the store's rejection of an ack into a public error.
func AckError(c *store.CursorAck, err error) error {
	switch {
	case errors.Is(err, store.ErrJobCanceled):
		return queentype.ErrJobCanceled
	case errors.Is(err, store.ErrAckRepeated):
		return fmt.Errorf("%w: one of these messages was already acknowledged; lease %s keeps its others", queentype.ErrLeaseLost, c.Lease)
	case store.IsUnorderedLease(c.Lease):
		return fmt.Errorf("%w: lease %s has expired or belongs to another consumerGroup, or one of these messages was already acknowledged", queentype.ErrLeaseLost, c.Lease)
	case errors.Is(err, store.ErrLeaseLost):
		return fmt.Errorf("%w: lease %s has ended and another consumer may have its messages; pop again", queentype.ErrLeaseLost, c.Lease)
	case errors.Is(err, store.ErrNotFound):
		return fmt.Errorf("%w: this group has popped nothing from partition %d; send the consumerGroup of the pop", queentype.ErrLeaseLost, c.Partition)
	default:
		return fmt.Errorf("%w: %w; complete the earlier messages first", queentype.ErrOverloaded, err)
	}
}
