package delivery

import (
	"context"
	"slices"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/share"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// The reply to a forwarded pop may be lost while its client still waits. So such a pop commits nothing that cannot
// be undone, and the client's broker takes those steps once it has the messages.

// Origin describes a pop that may have been at another broker. The zero value is a pop that has just arrived here.
type Origin struct {
	Age time.Duration // since the pop reached its first broker
	// Leases is set if another broker has the client. That broker chooses the ids, so that it can undo the lease without a reply.
	Leases *LeaseIDs
}

// LeaseIDs has a lease id for each kind of group.
type LeaseIDs struct{ Ordered, Unordered uuid.UUID }

// Handover is what is left to do for the batches of a forwarded pop.
type Handover struct {
	Group string
	Lease uuid.UUID
	// These describe a last permitted delivery, which Confirm counts.
	LastOrdered   bool
	LastUnordered *store.ShareAttempt
	// AutoAck has the offsets for Complete, by partition.
	AutoAck map[int64][]int64
}

// leaseID returns the id for a pop's next claim.
func (svc *Service) leaseID(p *pop, unordered bool) uuid.UUID {
	switch {
	case p.offered != nil && unordered:
		return p.offered.Unordered
	case p.offered != nil:
		return p.offered.Ordered
	case unordered:
		return svc.brokers.MarkLease(store.NewUnorderedLease())
	}
	return svc.brokers.MarkLease(uuid.Must(uuid.NewV7()))
}

// Abandon undoes, in the background, what a forwarded pop without a reply may have leased.
func (svc *Service) Abandon(ids LeaseIDs) {
	svc.undos.Add("", svc.undoCall(ids.Ordered, nil))
	svc.undos.Add("", svc.undoCall(ids.Unordered, nil))
}

// Confirm counts a last permitted delivery, if there is one, and returns the batches to send. If there are none,
// the caller must release the lease.
func (svc *Service) Confirm(ctx context.Context, h *Handover, got []queentype.Popped) (send []queentype.Popped, err error) {
	counted := false
	switch {
	case h.LastOrdered:
		got, counted, err = svc.confirmLease(ctx, h.Group, h.Lease, true, got)
	case h.LastUnordered != nil:
		counted, err = svc.cfg.Shares.ConfirmLast(ctx, h.LastUnordered)
		got = slices.DeleteFunc(got, func(b queentype.Popped) bool { return !counted && b.PartitionID == h.LastUnordered.Partition })
	}
	if err != nil || !share.MaySend(ctx, counted) {
		return nil, err
	}
	return got, nil
}
