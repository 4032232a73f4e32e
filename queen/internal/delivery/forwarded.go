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

// The reply to a forwarded pop may be lost between the brokers while the client still waits. So the serving broker
// commits nothing that cannot be undone. Once the client's broker has the messages, it takes the irreversible steps: it
// counts a last permitted delivery, and starts the ack of an AutoAck pop.

// Origin describes where a pop comes from. The zero value is a pop that has just arrived from a client of this broker.
type Origin struct {
	Age time.Duration // the time since the pop reached the client's broker
	// Leases is set if the client is connected to another broker. That broker chooses the lease ids, so that it can
	// undo the lease even if it gets no reply.
	Leases *LeaseIDs
}

// LeaseIDs holds a forwarded pop's base lease id for each kind of group. Each claim derives its own id by replacing the
// last four bytes with a claim counter and the serving broker's id.
type LeaseIDs struct{ Ordered, Unordered uuid.UUID }

// Handover describes the steps that the client's broker must take before it sends the batches of a forwarded pop.
type Handover struct {
	Group string
	Lease uuid.UUID
	// LastOrdered or LastUnordered is set if the batches include a last permitted delivery, which Confirm must count.
	LastOrdered   bool
	LastUnordered *store.ShareAttempt
	// AutoAck has the offsets for Complete, by partition.
	AutoAck map[int64][]int64

	counted bool // this broker has counted a last permitted delivery
}

// leaseID returns the id for a pop's next claim.
func (svc *Leases) leaseID(p *pop, unordered bool) (id uuid.UUID) {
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

// Abandon undoes the leases of a forwarded pop whose reply was lost. It repeats that twice in the background, because a
// claim that was still in flight may commit later.
func (svc *Leases) Abandon(ctx context.Context, ids LeaseIDs) {
	undo := func(ctx context.Context) error {
		leases, err := svc.db.LeasesOfPop(ctx, ids.Ordered, ids.Unordered)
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

// Confirm marks last attempts, counts a last permitted delivery if there is one, and returns the batches to send. If there
// are none, the caller must release the lease.
func (svc *Leases) Confirm(ctx context.Context, h *Handover, got []queentype.Popped) (send []queentype.Popped, err error) {
	if h.AutoAck == nil {
		if err := svc.markLastAttempts(ctx, h.Group, got); err != nil {
			return nil, err
		}
	}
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
	h.counted = counted
	return got, nil
}
