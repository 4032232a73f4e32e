package delivery

import (
	"context"
	"encoding/binary"
	"errors"
	"math"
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

// LeaseIDs has a lease id for each kind of group. Each claim of the pop replaces its last four bytes.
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
func (svc *Service) leaseID(p *pop, unordered bool) (id uuid.UUID) {
	switch {
	case p.leases != nil && p.claims < math.MaxUint16:
		id = p.leases.Ordered
		if unordered {
			id = p.leases.Unordered
		}
		p.claims++
		binary.BigEndian.PutUint16(id[12:], p.claims)
	case unordered:
		id = store.NewUnorderedLease()
	default:
		id = uuid.Must(uuid.NewV7())
	}
	return svc.brokers.MarkLease(id)
}

var leasesOfPop = store.Query[struct{ First []uuid.UUID }, uuid.UUID]("leases_of_pop")

// Abandon undoes what a forwarded pop without a reply has leased. It checks twice more, for a claim that was in flight.
func (svc *Service) Abandon(ctx context.Context, ids LeaseIDs) {
	undo := func(ctx context.Context) error {
		leases, err := leasesOfPop(ctx, svc.db, struct{ First []uuid.UUID }{[]uuid.UUID{ids.Ordered, ids.Unordered}})
		for _, lease := range leases {
			err = errors.Join(err, svc.undoCall(lease, nil)(ctx))
		}
		return err
	}
	svc.undos.Do(ctx, "", undo)
	for _, after := range []time.Duration{time.Second, svc.cfg.CallTimeout} {
		time.AfterFunc(after, func() { svc.undos.Add("", undo) })
	}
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
