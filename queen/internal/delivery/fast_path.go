package delivery

import (
	"context"

	"github.com/google/uuid"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/segment"
	"queenmq/queen/internal/share"
	"queenmq/store"
)

// The common acks and claims of ordered groups take a fast path, on which all consumers share one SQL call and its
// commit. That call waits for no lock and skips the requests that it cannot serve, so no request delays or fails
// another. A skipped request then calls the general SQL function on its own.

// fastBatchMax keeps large claims, which gain nothing there, out of the shared commits.
const fastBatchMax = 100

// firstPartitions is the partition number below which a fast claim assumes that the group has a cursor. If it has none,
// the claim is skipped and the general call creates the cursor. That happens only once, whereas checking for the cursor
// would cost a lookup in every claim.
const firstPartitions = 256

// fastRequest is an ordered consumer's part of a shared commit: an ack, a claim or both.
type fastRequest struct {
	ack   *share.FastAck
	claim *store.FastClaim

	claimed  *store.Claim // if claimed and claimErr are both nil, the claim was skipped
	epoch    int32        // the database epoch in which the claim was granted
	claimErr error
}

// commitFast makes one SQL call for the requests that Leases.fast has batched. After a lost response it retries only
// the acks, because storeClaim retries each claim separately under its lease id.
func (svc *Leases) commitFast(ctx context.Context, requests []*fastRequest) {
	var acks []store.RangeAck
	var claims []store.FastClaim
	for _, r := range requests {
		if r.ack != nil {
			acks = append(acks, r.ack.RangeAck)
		}
		if r.claim != nil {
			claims = append(claims, *r.claim)
		}
	}
	var result store.Delivered
	var claimErr error
	call := uuid.Must(uuid.NewV7())
	ackErr := svc.retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		if acks != nil || claims != nil {
			result, err = svc.db.DeliverFast(ctx, call, acks, claims)
		}
		if claims != nil {
			claims, claimErr = nil, err
		}
		return err
	})
	for _, r := range requests {
		if r.ack != nil {
			r.ack.Sent, r.ack.Result, r.ack.Err = true, shift(&result.Acks), dbcall.SharedError(ackErr)
		}
		if r.claim != nil {
			r.claimed, r.epoch, r.claimErr = shift(&result.Claims), result.Epoch, dbcall.SharedError(claimErr)
		}
	}
}

// shift removes and returns the first result, or nil if the call returned none.
func shift[T any](results *[]*T) (first *T) {
	if len(*results) > 0 {
		first, *results = (*results)[0], (*results)[1:]
	}
	return first
}

// fastAckOf converts an ack for the fast path. It returns nil if the fast path would skip the ack.
func (svc *Leases) fastAckOf(ack *store.CursorAck) *share.FastAck {
	if svc.leases.bypassesFastPath(leaseKey{ack.Lease, ack.Partition}) {
		return nil
	}
	if r := ack.Range(); r != nil {
		return &share.FastAck{RangeAck: *r}
	}
	return svc.cfg.Shares.ScatteredAck(ack)
}

// sendFast sends an ack on the fast path of its kind of group.
func (svc *Leases) sendFast(ctx context.Context, ack *share.FastAck) {
	if store.IsUnorderedLease(ack.Lease) {
		svc.cfg.Shares.AckFast(ctx, ack)
	} else {
		svc.fast.Do(ctx, &fastRequest{ack: ack})
	}
}

// recordFastAck reports whether the fast path has decided an ack. If the ack was skipped, it marks the leased batch so
// that its later acks go straight to the general call.
func (svc *Leases) recordFastAck(ack *share.FastAck) (decided bool) {
	skipped := ack.Sent && ack.Result == nil && ack.Err == nil
	if skipped {
		svc.leases.setBypassFastPath(leaseKey{ack.Lease, ack.Partition})
	}
	return ack.Sent && !skipped
}

// claimResult is the outcome of a claim's SQL calls.
type claimResult struct {
	claims  []store.Claim
	refused []store.Refused
	retried bool // the response of an attempt was lost
	load    rowLoader
}

// storeClaim runs a claim until its outcome is known. The acks that the pop carries are applied
// in the same commit or before it.
func (svc *Leases) storeClaim(ctx context.Context, r *pop, req store.ClaimRequest, parts []*catalog.Partition) (out claimResult, err error) {
	options := &parts[0].Queue.Desc.Load().Options
	fast := len(parts) == 1 && req.Batch <= fastBatchMax && options.DelaySeconds == 0 && options.MaxDeliveries != 1 && options.MaxLeased == 0
	if ack := r.carried.pending(); !fast || ack != nil && store.IsUnorderedLease(ack.Lease) {
		svc.applyCarried(ctx, r.carried)
	}
	out.load = segment.LoadRow
	attempts := 0
	err = svc.retrier.UntilKnown(ctx, func(attempt context.Context) (err error) {
		attempts++
		if attempts == 1 && fast {
			if err := svc.claimFast(ctx, r.carried, parts[0], req, &out); err != nil || out.claims != nil {
				return err
			}
		}
		out.claims, out.refused, err = svc.db.Claim(attempt, req)
		return err
	})
	out.retried = attempts > 1
	return out, err
}

// claimFast sets out if the fast path grants the claim.
func (svc *Leases) claimFast(ctx context.Context, carried *carriedAcks, p *catalog.Partition, req store.ClaimRequest, out *claimResult) error {
	cursor := heldKey{req.Group, req.Partitions[0]}
	held := svc.heldSegments.get(cursor)
	r := &fastRequest{ack: carried.pending(), claim: &store.FastClaim{ClaimRequest: req, Held: held.version()}}
	r.claim.HasCursor = r.claim.Held != nil || p.Number < firstPartitions
	r.claim.Rated = p.Queue.Desc.Load().Options.HasRates()
	svc.fast.Do(ctx, r)
	if r.claimed != nil {
		carried.leasedAgain(cursor)
	}
	svc.applyCarried(ctx, carried)
	if r.claimed != nil {
		svc.db.LoadClaim(ctx, r.claimed)
		out.claims, out.load = []store.Claim{*r.claimed}, svc.heldSegments.loader(cursor, held, r.epoch, r.claimed.End)
	}
	return r.claimErr
}
