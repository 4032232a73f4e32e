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

// claim tries to lease from the candidate partitions. Unclaimed candidates that may have
// messages return to the ready set. The SQL call finishes even if the caller cancels, so
// that its lease is known and can be released.
func (svc *Service) claim(ctx context.Context, r *pop, s *popSet, parts []*catalog.Partition) ([]queentype.Popped, error) {
	slices.SortFunc(parts, func(a, b *catalog.Partition) int { return cmp.Compare(a.ID, b.ID) })
	held := reservation{svc: svc, set: s, candidates: parts, lease: uuid.Must(uuid.NewV7()), response: r.Room}
	defer held.scratch.Release()
	got, holes, err := svc.tryClaim(ctx, r, &held)
	held.release(ctx)
	if corrupt, ok := errors.AsType[corruptClaimError](err); ok {
		return svc.claimSeparately(ctx, r, s, parts, corrupt.error)
	}
	if shrink, ok := errors.AsType[*shrinkError](err); ok {
		// The claim cannot be delivered whole, so claim fewer messages.
		smaller := *r
		smaller.Partitions = len(shrink.parts)
		if shrink.batch > 0 {
			smaller.Batch = shrink.batch
		}
		return svc.claim(ctx, &smaller, s, shrink.parts)
	}
	if err != nil {
		return nil, err
	}
	return svc.handOver(ctx, r, s.key.group, held.lease, got, holes)
}

// corruptClaimError means that SQL could not read one of a claim's candidates, and leased none.
type corruptClaimError struct{ error }

// tryClaim leases, decodes and confirms messages. It releases nothing itself, but keeps held up
// to date. holes lists the leased offsets without a message, by partition.
func (svc *Service) tryClaim(ctx context.Context, r *pop, held *reservation) (got []queentype.Popped, holes map[int64][]int64, err error) {
	s, parts := held.set, held.candidates
	if err := held.reserveMemory(ctx, reader.DecodedSizeFactor*r.MaxBytes); err != nil {
		return nil, nil, err
	}
	req := store.ClaimRequest{
		Group: s.key.group, Most: r.Partitions, Batch: r.Batch, MaxBytes: min(r.MaxBytes, held.granted/reader.DecodedSizeFactor),
		Lease: held.lease, LeaseFor: r.Lease, Confirm: true,
	}
	for _, p := range parts {
		req.Partitions = append(req.Partitions, p.ID)
	}
	if r.AutoAck {
		req.LeaseFor = autoAckLease
	}
	requested := time.Now()
	result, err := svc.storeClaim(ctx, r, req, parts)
	if errors.Is(err, store.ErrCorrupted) {
		held.candidates = nil
		return nil, nil, corruptClaimError{dbcall.Wrap("claim", err)}
	}
	if err != nil {
		if errors.Is(err, store.ErrOutcomeUnknown) {
			held.leaseState = leaseUnknown
		}
		return nil, nil, dbcall.Wrap("claim", err)
	}

	held.candidates = nil
	unknown := svc.recordClaims(s, parts, result.claims, result.refused, requested)
	if len(result.claims) > 0 || result.retried {
		held.leaseState = leaseSurplus
	}
	if len(unknown) > 0 {
		// The group was deleted after it subscribed, or has another kind.
		err = svc.subscribeTo(ctx, s, unknown)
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

	got, counted, err := svc.confirm(ctx, req.Group, req.Lease, requested, result.claims, got)
	if err != nil {
		return nil, nil, err
	}
	if !share.MaySend(ctx, counted) {
		return nil, nil, fmt.Errorf("pop: %w", context.Cause(ctx)) // the caller canceled during the claim
	}
	held.sent = got
	if !result.retried && len(got) >= len(result.claims) { // a retry omits the partitions that it has lost
		held.leaseState = leaseSent
	}
	return got, holes, nil
}

// handOver gives leased batches to the consumer, or completes them if the pop has AutoAck.
func (svc *Service) handOver(ctx context.Context, r *pop, group string, lease uuid.UUID, got []queentype.Popped, holes map[int64][]int64) ([]queentype.Popped, error) {
	if r.AutoAck {
		return svc.autoAck(ctx, group, lease, got, holes)
	}
	for i := range got {
		got[i].LeaseID = lease
		svc.leases.put(leaseKey{lease, got[i].PartitionID}, got[i].Messages)
	}
	return got, nil
}

// claimSeparately claims candidates one at a time until one yields messages, so that an
// unreadable partition does not block the others.
func (svc *Service) claimSeparately(ctx context.Context, r *pop, s *popSet, parts []*catalog.Partition, readErr error) ([]queentype.Popped, error) {
	if len(parts) == 1 {
		svc.reader.LogUnreadable(parts[0], readErr)
		r.unreadable.add(parts[0], readErr)
		return nil, nil
	}
	one := *r
	one.Partitions = 1
	for i := range parts {
		got, err := svc.claim(ctx, &one, s, parts[i:i+1])
		if len(got) > 0 || err != nil {
			svc.readySet.add(s, parts[i+1:]...)
			return got, err
		}
	}
	return nil, nil
}

// recordClaims updates the ready set with a claim's results. It returns the sorted ids of
// queues where the group has neither an offset nor a subscription.
func (svc *Service) recordClaims(s *popSet, parts []*catalog.Partition, claims []store.Claim, refused []store.Refused, requested time.Time) (unknown []int64) {
	candidates := make(map[int64]*catalog.Partition, len(parts))
	for _, p := range parts {
		candidates[p.ID] = p
	}
	for _, c := range claims {
		svc.readySet.leased(s, candidates[c.Partition], c.Left, c.LastStable)
		svc.cfg.OnConsume(candidates[c.Partition])
		delete(candidates, c.Partition)
	}
	for _, f := range refused {
		p := candidates[f.Partition]
		delete(candidates, f.Partition)
		switch f.Why {
		case store.ClaimLater:
			svc.readySet.later(s, p, f.In, requested)
		case store.ClaimBusy:
			svc.readySet.later(s, p, popBusyFor, requested)
		case store.ClaimGone:
			svc.catalog.Invalidate(p.Queue)
		case store.ClaimUnknown:
			unknown = append(unknown, p.Queue.ID)
			svc.readySet.add(s, p)
		case store.ClaimPaused:
			svc.readySet.paused(s, p.Queue, requested)
		case store.ClaimLimited:
			svc.readySet.limited(s, p.Queue, requested)
			svc.readySet.addFirst(s, []*catalog.Partition{p})
		case store.ClaimNothing:
		}
	}
	for _, p := range parts {
		if candidates[p.ID] != nil {
			svc.readySet.add(s, p) // the claim did not try it
		}
	}
	slices.Sort(unknown)
	return slices.Compact(unknown)
}

// completed builds an ack that completes the offsets.
func completed(group string, partition int64, lease uuid.UUID, offsets []int64) store.CursorAck {
	return store.CursorAck{Group: group, Partition: partition, Lease: lease, Offsets: offsets, Outcomes: make([]store.Outcome, len(offsets))}
}
