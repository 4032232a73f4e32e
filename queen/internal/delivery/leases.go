package delivery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/share"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Extend makes a live lease last at least the given time from now; 0 means its original
// duration. An ended lease is not an error and reports zero partitions.
func (svc *Leases) Extend(ctx context.Context, lease uuid.UUID, by time.Duration) (x queentype.Extended, err error) {
	if by < 0 || by > queentype.LeaseMax {
		return x, fmt.Errorf("%w: a lease extension must be between 0 and %v", queentype.ErrInvalidRequest, queentype.LeaseMax)
	}
	err = svc.retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		x.Partitions, x.Until, err = svc.db.ExtendLease(ctx, lease, by)
		return err
	})
	return x, dbcall.Wrap("extend lease", err)
}

// Release undoes a lease whose messages never reached the consumer. If the database is
// unreachable, it is retried in the background.
func (svc *Leases) Release(ctx context.Context, lease uuid.UUID) { svc.release(ctx, "", lease, nil) }

// release undoes a lease, except in the partitions that have a batch in keep.
func (svc *Leases) release(ctx context.Context, group string, lease uuid.UUID, keep []queentype.Popped) {
	var kept []int64
	for i := range keep {
		kept = append(kept, keep[i].PartitionID)
	}
	svc.undos.Do(ctx, group, svc.undoCall(lease, kept))
}

func (svc *Leases) undoCall(lease uuid.UUID, kept []int64) func(context.Context) error {
	return func(ctx context.Context) error {
		group, partitions, err := svc.db.UndoLease(ctx, lease, kept)
		for _, id := range partitions {
			svc.returned(group, id)
		}
		return err
	}
}

// confirm is the last step before an ordered group's batches are sent. It returns the batches that the lease still
// holds. It needs a commit only to count a last permitted delivery, or to renew the lease after a slow claim. counted
// reports that a last delivery may have been counted.
func (svc *Leases) confirm(ctx context.Context, p *pop, group string, lease uuid.UUID, requested time.Time, claims []store.Claim, got []queentype.Popped) (send []queentype.Popped, counted bool, err error) {
	needed := func(c store.Claim) bool { return c.Uncounted || share.NeedsRenewal(requested, c.Left) }
	if len(got) == 0 || !slices.ContainsFunc(claims, needed) {
		return got, false, nil
	}
	last := slices.ContainsFunc(claims, func(c store.Claim) bool { return c.Uncounted })
	if last && p.handover != nil {
		svc.undos.Await(ctx, group)
		p.handover.LastOrdered = true
		return got, false, nil
	}
	return svc.confirmLease(ctx, group, lease, last, got)
}

// confirmLease renews a lease in PostgreSQL, and counts its last permitted delivery if last is set. Its results are
// those of confirm.
func (svc *Leases) confirmLease(ctx context.Context, group string, lease uuid.UUID, last bool, got []queentype.Popped) (send []queentype.Popped, counted bool, err error) {
	// After an outage, the claim's delivery counts may include attempts that were never sent. Undo those first.
	svc.undos.Await(ctx, group)
	if ctx.Err() != nil {
		return got, false, nil //nolint:nilerr // the caller releases the lease of a canceled pop
	}
	counted = last
	var held []store.Claim
	err = svc.retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		held, err = svc.db.ConfirmLease(ctx, lease, counted)
		return err
	})
	if errors.Is(err, store.ErrOutcomeUnknown) {
		return got, counted, nil // the delivery may have been counted
	}
	for _, batch := range got {
		at := slices.IndexFunc(held, func(c store.Claim) bool { return c.Partition == batch.PartitionID })
		if at < 0 {
			continue
		}
		for i := range batch.Messages {
			m := &batch.Messages[i]
			m.DeliveryCount = cmp.Or(held[at].DeliveryCount(m.Offset), m.DeliveryCount)
		}
		send = append(send, batch)
	}
	return send, counted, dbcall.Wrap("claim", err)
}
