package delivery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/share"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// claim tries to lease up to batch messages for an ordered group from parts, in their order. parts is a subset of
// r.attempt.Partitions. The SQL call finishes even if the caller cancels, so that its lease is known and can be
// released.
func (svc *Leases) claim(ctx context.Context, r *pop, parts []*catalog.Partition, batch int) ([]queentype.Popped, error) {
	held := reservation{svc: svc, group: r.set.key.group, lease: svc.leaseID(r, false), response: r.Room}
	defer held.scratch.Release()
	got, holes, err := svc.tryClaim(ctx, r, &held, parts, batch)
	held.release(ctx)
	if corrupt, ok := errors.AsType[corruptClaimError](err); ok {
		return svc.claimSeparately(ctx, r, parts, batch, corrupt.error)
	}
	if shrink, ok := errors.AsType[*shrinkError](err); ok {
		// The claim cannot be delivered whole, so claim fewer messages.
		svc.readySet.update(func(time.Time) {
			for _, p := range parts {
				r.attempt.Unsent(p)
			}
		})
		return svc.claim(ctx, r, shrink.parts, cmp.Or(shrink.batch, batch))
	}
	if err != nil {
		return nil, err
	}
	slices.SortFunc(got, func(a, b queentype.Popped) int { return cmp.Compare(a.PartitionID, b.PartitionID) })
	return svc.handOver(ctx, r, held.group, held.lease, got, holes, held.counted)
}

// corruptClaimError means that SQL could not read one of a claim's candidates, and leased none.
type corruptClaimError struct{ error }

// tryClaim leases, decodes and confirms messages. It releases nothing itself, but keeps held up
// to date. holes lists the leased offsets without a message, by partition.
func (svc *Leases) tryClaim(ctx context.Context, r *pop, held *reservation, parts []*catalog.Partition, batch int) (got []queentype.Popped, holes map[int64][]int64, err error) {
	if err := held.reserveMemory(ctx, reader.DecodedSizeFactor*r.MaxBytes); err != nil {
		return nil, nil, err
	}
	req := store.ClaimRequest{
		Group: held.group, Partitions: idsOf(parts), Most: len(parts), Batch: batch, MaxBytes: min(r.MaxBytes, held.granted/reader.DecodedSizeFactor),
		Lease: held.lease, LeaseFor: r.Lease, Confirm: true,
	}
	if r.AutoAck {
		req.LeaseFor = autoAckLease
	}
	requested := time.Now()
	result, err := svc.storeClaim(ctx, r, req, parts)
	if errors.Is(err, store.ErrCorrupted) {
		return nil, nil, corruptClaimError{dbcall.Wrap("claim", err)}
	}
	if err != nil {
		if errors.Is(err, store.ErrOutcomeUnknown) {
			held.leaseState = leaseUnknown
		}
		return nil, nil, dbcall.Wrap("claim", err)
	}

	// Restore the scheduler's order, so that a response that must shrink keeps the partitions whose turn came first.
	slices.SortFunc(result.claims, func(a, b store.Claim) int {
		return cmp.Compare(slices.Index(req.Partitions, a.Partition), slices.Index(req.Partitions, b.Partition))
	})
	unknown := svc.recordClaims(r.attempt, parts, &result)
	if len(result.claims) > 0 || result.retried {
		held.leaseState = leaseSurplus
	}
	if len(unknown) > 0 {
		// The group was deleted after it subscribed, or has another kind.
		err = svc.subscribeTo(ctx, r.set, unknown)
	}
	if err != nil || held.leaseState == leaseNone {
		return nil, nil, err
	}

	budget := reader.NewDecodeBudget(held.granted)
	got, holes, err = svc.decodeClaims(ctx, r, req.Group, req.Lease, parts, &result, budget)
	if err != nil {
		return nil, nil, err
	}
	held.keepMemory(2 * budget.Used) // the decoded messages and their JSON encoding

	got, counted, err := svc.confirm(ctx, r, req.Group, req.Lease, requested, result.claims, got)
	if err != nil {
		return nil, nil, err
	}
	if !share.MaySend(ctx, counted) {
		return nil, nil, fmt.Errorf("pop: %w", context.Cause(ctx)) // the caller canceled during the claim
	}
	held.sent, held.counted = got, counted
	// A retried claim omits the partitions whose lease it has lost meanwhile, so those may still need an undo.
	if !result.retried && len(got) >= len(result.claims) {
		held.leaseState = leaseSent
	}
	return got, holes, nil
}

// handOver prepares leased batches for the response, and caches their ids for the acks. With AutoAck it completes the
// batches instead. A forwarded pop only records their offsets, because the client's broker starts that step.
// counted says that the batches include a last permitted delivery that has been counted.
func (svc *Leases) handOver(ctx context.Context, r *pop, group string, lease uuid.UUID, got []queentype.Popped, holes map[int64][]int64, counted bool) ([]queentype.Popped, error) {
	if len(got) == 0 {
		return nil, nil
	}
	h := cmp.Or(r.handover, &Handover{})
	h.Group, h.Lease, h.counted = group, lease, counted
	if r.AutoAck {
		h.AutoAck = offsetsOf(got, holes)
		if r.handover != nil {
			return got, nil
		}
		completed, err := svc.Complete(ctx, h)
		return svc.KeepCompleted(ctx, h, got, completed, err)
	}
	for i := range got {
		got[i].LeaseID = lease
		svc.leases.put(leaseKey{lease, got[i].PartitionID}, got[i].Messages)
	}
	return got, nil
}

// claimSeparately claims candidates one at a time until one yields messages, so that an
// unreadable partition does not block the others.
func (svc *Leases) claimSeparately(ctx context.Context, r *pop, parts []*catalog.Partition, batch int, readErr error) ([]queentype.Popped, error) {
	if len(parts) == 1 {
		svc.reader.LogUnreadable(parts[0], readErr)
		svc.skipUnreadable(r, parts[0], readErr)
		return nil, nil
	}
	for i := range parts {
		got, err := svc.claim(ctx, r, parts[i:i+1], batch)
		if len(got) > 0 || err != nil {
			return got, err
		}
	}
	return nil, nil
}

// recordClaims reports a claim's results to its attempt. It returns the sorted ids of queues where the group
// has neither an offset nor a subscription.
func (svc *Leases) recordClaims(a *attempt, parts []*catalog.Partition, result *claimResult) (unknown []int64) {
	byID := make(map[int64]*catalog.Partition, len(parts))
	for _, p := range parts {
		byID[p.ID] = p
	}
	var gone []*catalog.Queue
	svc.readySet.update(func(now time.Time) {
		for _, c := range result.claims {
			a.Leased(byID[c.Partition], c.Left, c.LastStable, now)
		}
		for _, f := range result.refused {
			switch p := byID[f.Partition]; f.Why {
			case store.ClaimNothing:
				a.Drained(p)
			case store.ClaimLater:
				a.Later(p, f.In, 0, now)
			case store.ClaimBusy:
				a.Busy(p, now)
			case store.ClaimGone:
				a.Drained(p)
				gone = append(gone, p.Queue)
			case store.ClaimUnknown:
				unknown = append(unknown, p.Queue.ID)
			case store.ClaimPaused:
				a.Paused(p)
			case store.ClaimLimited:
				a.Limited(p, now)
				svc.cfg.Shares.CountWait(queentype.LimitLeased)
			case store.ClaimRate:
				a.RateLimited(p, f.In, now)
				svc.cfg.Shares.CountWait(queentype.LimitRate)
			case store.ClaimPartitionRate:
				a.PartitionLimited(p, f.In, now)
				svc.cfg.Shares.CountWait(queentype.LimitPartitionRate)
			}
		}
	})
	for _, c := range result.claims {
		svc.cfg.OnConsume(byID[c.Partition])
	}
	for _, q := range gone {
		svc.catalog.Invalidate(q)
	}
	slices.Sort(unknown)
	return slices.Compact(unknown)
}

// completed builds an ack that completes the offsets.
func completed(group string, partition int64, lease uuid.UUID, offsets []int64) store.CursorAck {
	return store.CursorAck{Group: group, Partition: partition, Lease: lease, Offsets: offsets, Outcomes: make([]store.Outcome, len(offsets))}
}
